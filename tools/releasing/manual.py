#!/usr/bin/env python3
"""Converts a command's description of itself to a man page: man(7) on standard output.

The input is the JSON that COMMAND --experimental-dump-help prints (swift-argument-parser, version 0
of its format). Options that most subcommands share are described once. Lines of a description that
are indented are printed unchanged, and a paragraph that begins with "Exit status" or "Exit codes"
gets a section of its own.

The date of the page is SOURCE_DATE_EPOCH, or today.
"""

import argparse
import datetime
import itertools
import json
import os
import re
import signal
import sys
import textwrap

ESCAPES = {"\\": r"\e", "-": r"\-", "'": r"\(aq", "`": r"\(ga", "^": r"\(ha", "~": r"\(ti", '"': r"\(dq"}
SECTIONS = {"syncpayd": 8}  # All other commands are in section 1.
TITLES = {1: "User Commands", 8: "System Administration"}
COMMANDS = ["syncpay", "syncpay-audit", "syncpay-bench", "syncpay-sim", "syncpayd"]


def escape(text):
    """Escapes the characters that have a meaning in roff or that it would replace."""
    return "".join(ESCAPES.get(c) or (c if ord(c) < 128 else f"\\[u{ord(c):04X}]") for c in text)


def bold(text): return f"\\fB{escape(text)}\\fR"
def italic(text): return f"\\fI{escape(text)}\\fR"


def line(text):
    """Protects a line of text that begins like a request."""
    return r"\&" + text if text.startswith(".") else text


def prose(text):
    """One paragraph of text, in short lines. Code between backquotes is bold."""
    result, isCode = [], False
    for piece in textwrap.wrap(text, 66, break_long_words=False, break_on_hyphens=False):
        written = ""
        for number, part in enumerate(piece.split("`")):
            isCode ^= number > 0
            written += bold(part) if isCode and part else escape(part)
        result.append(line(written))
    return result


def description(text):
    """The paragraphs of a description. Indented lines are examples and stay as they are."""
    page = []
    for paragraph in re.split(r"\n\s*\n", (text or "").strip("\n")):
        for isExample, lines in itertools.groupby(paragraph.split("\n"), lambda one: one.startswith("  ")):
            if isExample:
                page += [".PP", ".RS 4", ".nf"] + [line(escape(one.strip())) for one in lines] + [".fi", ".RE"]
            else:
                page += [".PP"] + prose("\n".join(lines))
    return page


def spelled(name):
    return ("--" if name["kind"] == "long" else "-") + name["name"]


def usage(argument):
    """An argument as the synopsis shows it."""
    shown = italic(argument["valueName"])
    if argument["kind"] != "positional":
        name = bold(spelled(argument["preferredName"]))
        shown = f"{name} {shown}" if argument["kind"] == "option" else name
    if argument["isOptional"]:
        shown = f"[{shown}]"
    return shown + (" ..." if argument["isRepeating"] else "")


def item(argument):
    """An argument with its description."""
    if argument["kind"] == "positional":
        tag = italic(argument["valueName"])
    else:
        names = sorted(argument["names"], key=lambda name: name["kind"] == "long")
        tag = ", ".join(bold(spelled(name)) for name in names)
        if argument["kind"] == "option":
            tag += " " + italic(argument["valueName"])
    notes = []
    if not all(value in argument.get("abstract", "") for value in argument.get("allValues", [])):
        notes.append("values: " + ", ".join(argument["allValues"]))
    if argument.get("defaultValue"):
        notes.append("default: " + argument["defaultValue"])
    text = argument.get("abstract", "") + (f" ({'; '.join(notes)})" if notes else "")
    page = [".TP", tag] + prose(text)
    for paragraph in re.split(r"\n\s*\n", argument.get("discussion") or ""):
        page += [".IP"] + prose(paragraph) if paragraph else []
    return page


def visible(items):
    return [one for one in items if one.get("shouldDisplay", True)]


def arguments(command):
    """The visible arguments, positional ones first, as --help lists them."""
    return sorted(visible(command.get("arguments", [])), key=lambda one: one["kind"] != "positional")


def subcommands(command):
    return [one for one in visible(command.get("subcommands", [])) if one["commandName"] != "help"]


def leaves(command):
    """All commands below a command that have no subcommands themselves."""
    for one in subcommands(command):
        yield from leaves(one) if subcommands(one) else [one]


def shared(command):
    """Arguments that at least half of all subcommands have with the same description."""
    everyone = [arguments(one) for one in leaves(command)]
    found = []
    for argument in (one for some in everyone for one in some):
        count = sum(argument in some for some in everyone)
        if argument["kind"] != "positional" and argument not in found and 2 * count >= len(everyone) > 1:
            found.append(argument)
    return found


def synopsis(names, command, isFull):
    """A line with the command's name and arguments; without `isFull` only the required ones."""
    shown = [one for one in arguments(command) if one.get("valueName") not in ("help", "version")]
    options = [one for one in shown if one["kind"] != "positional"]
    written = [bold(" ".join(names))]
    if isFull:
        written += [usage(one) for one in options]
    else:
        written += [usage(one) for one in options if not one["isOptional"]]
        written += ["[" + italic("options") + "]"] if any(one["isOptional"] for one in options) else []
    written += [usage(one) for one in shown if one["kind"] == "positional"]
    page = []
    for part in written:  # Short lines in the source; the page fills them.
        if page and len(page[-1]) + len(part) < 76:
            page[-1] += " " + part
        else:
            page.append(part)
    return page


def commands(parent, path, common):
    """The descriptions of all subcommands, each below its parent."""
    page = []
    if parent.get("defaultSubcommand"):
        page += [".PP"] if len(path) > 1 else []
        page += ["The default is", bold(parent["defaultSubcommand"]) + "."]
    for command in subcommands(parent):
        names = path + (command["commandName"],)
        page += [".SS " + escape(" ".join(names[1:]))]
        if not subcommands(command):
            page += synopsis(names, command, False) + [".PP"]
        page += prose(command.get("abstract", "")) + description(command.get("discussion"))
        for argument in arguments(command):
            page += item(argument) if argument not in common else []
        also = [bold(spelled(one["preferredName"])) for one in common
                if one in arguments(command) and one["valueName"] not in ("help", "version")]
        if also and not subcommands(command):
            page += [".PP", "Common options:"] + [one + "," for one in also[:-1]] + [also[-1] + "."]
        page += commands(command, names, common)
    return page


def exit_status(text):
    """The section about exit statuses: "0 done, 1 refused" becomes a list."""
    page = [".SH EXIT STATUS"]
    for part in re.split(r"[,;]\s+(?=\d+ )", text.strip().rstrip(".")):
        number, _, meaning = part.partition(" ")
        page += [".TP", bold(number)] + prose(meaning[:1].upper() + meaning[1:] + ".")
    return page


def manual(command, version, date):
    """The whole page."""
    name, text = command["commandName"], command.get("discussion", "")
    section = SECTIONS.get(name, 1)
    status = re.search(r"(?:^|\n\n)Exit (?:codes|status): *(\d.*?)(?=\n\n|\Z)", text, re.S)
    if status:
        text = text[: status.start()] + text[status.end() :]
    abstract = command["abstract"].rstrip(".")
    page = [f'.TH {escape(name.upper())} {section} {date} "{escape(version)}" "{TITLES[section]}"', ".SH NAME"]
    page += prose(f"{name} - {abstract[:1].lower()}{abstract[1:]}") + [".SH SYNOPSIS"]
    if subcommands(command):
        page += [f"{bold(name)} {italic('command')} [{italic('options')}]"]
    else:
        page += synopsis((name,), command, True)
    page += [".SH DESCRIPTION"] + (description(text)[1:] or prose(abstract + "."))
    common = shared(command)
    if subcommands(command):
        page += [".SH COMMANDS"] + commands(command, (name,), common) + [".SH COMMON OPTIONS"]
    else:
        page += [".SH OPTIONS"]
    for argument in common + [one for one in arguments(command) if one not in common]:
        page += item(argument)
    page += exit_status(status[1]) if status else []
    others = [f".BR {escape(one)} ({SECTIONS.get(one, 1)})" for one in COMMANDS if one != name]
    return "\n".join(page + [".SH SEE ALSO", ",\n".join(others)]) + "\n"


def main():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("file", help="the JSON; - reads standard input")
    parser.add_argument("--version", default="syncpay", help="name and version in the footer of the page")
    options = parser.parse_args()
    try:
        with open(options.file, encoding="utf-8") if options.file != "-" else sys.stdin as file:
            command = json.load(file)["command"]
    except OSError as error:
        sys.exit(f"manual.py: {options.file} cannot be read: {error.strerror}")
    except (ValueError, KeyError, TypeError):
        sys.exit(f"manual.py: {options.file} is not the output of --experimental-dump-help")
    seconds = os.environ.get("SOURCE_DATE_EPOCH")
    now = datetime.datetime.now(datetime.timezone.utc)
    date = datetime.datetime.fromtimestamp(int(seconds), datetime.timezone.utc) if seconds else now
    sys.stdout.write(manual(command, options.version, date.strftime("%Y-%m-%d")))


if __name__ == "__main__":
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)  # End quietly when the reader closes the pipe.
    main()
