"""Plots as SVG files in data/."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

import matplotlib
from matplotlib.figure import Figure
from matplotlib.ticker import FuncFormatter, NullFormatter

from .lab import Lab, Row
from .page import figure


@dataclass
class Panel:
    """One value for each case in each series."""

    title: str
    axis: str
    cases: Sequence[str]
    series: Mapping[str, Sequence[float]]
    is_logarithmic: bool = False


def load_panels(
    title: str, axis: str, cases: Sequence[str], rows: Mapping[str, Sequence[Row]],
    is_logarithmic: bool = False,
) -> list[Panel]:  # fmt: skip
    """The rate of a load beside its p99."""
    rates = {name: [row["rate"] for row in own] for name, own in rows.items()}
    latencies = {name: [row["p99_ms"] for row in own] for name, own in rows.items()}
    return [
        Panel(title, axis, cases, rates, is_logarithmic),
        Panel("p99 of a request, ms", axis, cases, latencies, True),
    ]


def draw(lab: Lab, name: str, panels: Sequence[Panel]) -> None:
    """Bars on a linear scale; lines on a logarithmic one, where a bar would have no base."""
    matplotlib.rcParams.update({"svg.fonttype": "none", "svg.hashsalt": name, "font.size": 9})
    sheet = Figure(figsize=(4.6 * len(panels), 3.2), layout="constrained")
    for number, panel in enumerate(panels):
        axes = sheet.add_subplot(1, len(panels), number + 1)
        places, width = range(len(panel.cases)), 0.8 / len(panel.series)
        labels = {"fontsize": 7, "padding": 2, "rotation": 90 * (len(panel.series) > 3)}
        axes.margins(y=0.15)
        for order, (label, values) in enumerate(panel.series.items()):
            if panel.is_logarithmic:
                axes.semilogy(places, values, marker="osD^v"[order % 5], label=label)
                continue
            centres = [place - 0.4 + width * (order + 0.5) for place in places]
            bars = axes.bar(centres, values, width, label=label)
            axes.bar_label(bars, [figure(value) for value in values], **labels)
        axes.set(title=panel.title, xlabel=panel.axis, xticks=places, xticklabels=panel.cases)
        axes.yaxis.set_major_formatter(FuncFormatter(lambda value, _: f"{value:,.10g}"))
        axes.yaxis.set_minor_formatter(NullFormatter())
        axes.spines[["top", "right"]].set_visible(False)
        axes.grid(axis="y", which="both", alpha=0.2)
        axes.set_axisbelow(True)
        if number == 0 and len(panel.series) > 1:
            sheet.legend(loc="outside lower center", ncols=len(panel.series), frameon=False)
    sheet.savefig(
        lab.output / "data/figures" / f"{name}.svg", metadata={"Date": None, "Creator": None}
    )
