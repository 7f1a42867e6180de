"""Joins the summaries of all segments, the false claims and the checkpoints to a verdict."""

from bisect import bisect_right
from dataclasses import dataclass

from .joins import FalseClaim
from .log import Json

# The verdicts, worst first, with their exit statuses and the beginnings of their sentences.
VERDICTS = {
    "fault": (1, "Not intact"),
    "newer_version": (9, "Not everything was checked"),
    "cut": (3, "Cut"),
    "unreadable": (2, "Not everything was checked"),
    "other_log": (7, "Another log"),
    "false_claims": (11, "False claims"),
    "policy_out_of_date": (5, "Policy out of date"),
    "not_signed_enough": (4, "Not signed enough"),
}
BY_STATUS = {1: "fault", 2: "unreadable", 9: "newer_version", 11: "false_claims"}
PARTS = {"chain": "chain hash", "tree": "Merkle tree", "ledger": "ledger", "outcomes": "outcomes"}
AFTER_FALSE_CLAIMS = (
    " The log's hashes are right, but its ledger is not checked from there on. Make the claims"
    " again: syncpay-audit verify DIR --write-claims DIR/claims."
)


@dataclass(frozen=True)
class Finding:
    verdict: str
    # The file of the segment; empty if it concerns none.
    file: str
    clause: str

    def __str__(self) -> str:
        return f"{self.file}: {self.clause}" if self.file else self.clause


class Verdict:
    """What was found in a log whose batches up to `through` had to be replayed."""

    def __init__(
        self, summaries: list[Json], false_claims: list[FalseClaim], evidence: Json, through: int
    ) -> None:
        self.evidence = evidence
        self.findings: list[Finding] = []
        # The segments that continue each other, and the trusted checkpoints that they match.
        self.chain: list[Json] = []
        self.confirmed: list[Json] = []
        # The first batch from which the replay proves nothing.
        self.unproven_from = 1 << 64
        self._follow(sorted(summaries, key=lambda summary: summary["first_index"]))
        # Whether the chain has a fault, behind which nothing was judged.
        self.is_broken = bool(self.findings)
        self._judge_replays(false_claims, through)
        if not any(one.verdict in ("fault", "newer_version") for one in self.findings):
            self._compare_evidence()
        self.findings.sort(key=lambda finding: list(VERDICTS).index(finding.verdict))

    def _add(self, verdict: str, segment: Json | None, clause: str) -> None:
        self.findings.append(Finding(verdict, segment["file"] if segment else "", clause))

    def _follow(self, summaries: list[Json]) -> None:
        """Follows the chain up to its first fault."""
        for one in summaries:
            if fault := one["fault"]:
                place = f"at offset {fault['offset']}, index {fault['index']}"
                return self._add("fault", one, f"{place}: {fault['reason']}")
            if one["status"] == 9 or "origin" not in one and one["status"]:
                return self._add(BY_STATUS[one["status"]], one, one["reason"])
            if "origin" not in one:
                continue
            if self.chain and (clause := self._gap(self.chain[-1], one)):
                return self._add("fault", one, clause)
            if not self.chain and one["first_index"] > 1:
                self._add("cut", one, "the batches before this segment are missing")
                self.unproven_from = 0
            self.chain.append(one)

    @staticmethod
    def _gap(before: Json, one: Json) -> str | None:
        if one["origin"] != before["origin"]:
            return "it belongs to another cluster than the segment before it"
        if one["first_index"] > before["last_index"] + 1:
            first, last = before["last_index"] + 1, one["first_index"] - 1
            return f"the batches {first} to {last} before it are missing"
        begins = one["first_index"] - 1, one["first_sequence"] - 1, one["previous_hash"]
        if begins != (before["last_index"], before["last_sequence"], before["last_hash"]):
            return "it does not continue the segment before it"
        if (one["first_term"] or before["last_term"]) < before["last_term"]:
            return "its first term is below that of the segment before it"
        if one["sealed"] and not before["sealed"]:
            return "the segment before it has no seal, although seals are written in order"
        if one["sealed"] and one["tree_before"] != before["tree_after"]:
            return "the footer's Merkle tree does not match the events"
        return None

    def _judge_replays(self, false_claims: list[FalseClaim], through: int) -> None:
        """Finds the first segment whose replay proves nothing. Later claims follow from it."""
        firsts = [one["first_sequence"] for one in self.chain]
        false: dict[int, list[FalseClaim]] = {}
        for claim in sorted(false_claims, key=lambda claim: claim.sequence):
            false.setdefault(bisect_right(firsts, claim.sequence) - 1, []).append(claim)
        for place, one in enumerate(self.chain):
            if not one["first_index"] <= min(one["last_index"], through, self.unproven_from - 1):
                return
            # What the joins have of segments behind a fault means nothing.
            is_last = self.is_broken and place == len(self.chain) - 1
            claims = [] if is_last else false.get(place, [])
            clauses = self._false_head(place) + [claim.clause for claim in claims[:3]]
            is_agreed = one["sealed"] and one.get("replayed_index") == one["last_index"]
            if is_agreed and not one["status"] and any(claim.changes_digest for claim in claims):
                self._add("fault", one, "; ".join(clauses) + ", and the footer agrees with that")
            elif clauses:
                self._add("false_claims", one, "; ".join(clauses))
            elif one["contradiction"] and not is_last:
                self._add("fault", one, one["contradiction"]["reason"])
            elif one["status"]:
                self._add(BY_STATUS[one["status"]], one, one["reason"])
            elif one.get("replayed_index", 0) < min(one["last_index"], through):
                self._add("unreadable", one, "its claims are older than its last batches")
            else:
                continue
            self.unproven_from = one["first_index"]

    def _false_head(self, place: int) -> list[str]:
        if place == 0 or "opening" not in self.chain[place]:
            return []
        before, one = self.chain[place - 1 : place + 1]
        pairs = zip(before["closing"], one["opening"], strict=True)
        parts = [true["part"] for true, claimed in pairs if true != claimed]
        parts += ["tree"] if one["tree_before"] != before["tree_after"] else []
        return [f"it opens with other {part} than the segment before it has left" for part in parts]

    def _compare_evidence(self) -> None:
        evidence = self.evidence
        for clause in evidence["damaged"]:
            self._add("fault", None, clause)
        for clause in evidence["problems"]:
            self._add("newer_version" if evidence["has_newer"] else "unreadable", None, clause)
        if not self.chain or self.chain[-1]["last_index"] == 0:
            return self._add("unreadable", None, "the log has no batch")
        if evidence["policy_is_foreign"]:
            self._add("other_log", None, "the trust policy is for another log")
        marks = {mark["index"]: mark for one in self.chain for mark in one["marks"]}
        for checkpoint in evidence["checkpoints"]:
            self._compare(checkpoint, marks.get(checkpoint["index"]))
        if (durable := evidence["durable"]) and durable["index"] > self.chain[-1]["last_index"]:
            self._ends_before(durable)
        if evidence["policy"] != "given":
            return None
        later = [
            one
            for one in evidence["checkpoints"]
            if one["rejection"] and one["index"] > (self.signed_through or 0)
        ]
        if any(one["is_out_of_date"] for one in later):
            self._add(
                "policy_out_of_date", None, "no signed changes lead to the members who signed"
            )
        elif later or not self.confirmed:
            self._add("not_signed_enough", None, "the policy trusts no checkpoint of the log's end")
        return None

    def _ends_before(self, known: Json) -> None:
        last = self.chain[-1]
        # A committed batch was once written whole.
        verdict = "fault" if last["invalid_end"] else "cut"
        clause = f"the log ends at index {last['last_index']}, and {known['path']} names batch"
        self._add(verdict, last, f"{clause} {known['index']}")

    def _compare(self, checkpoint: Json, mark: Json | None) -> None:
        path = checkpoint["path"]
        counts = self.evidence["policy"] == "none" or checkpoint["signers"]
        if checkpoint["origin"] != self.chain[0]["origin"]:
            return self._add("other_log", None, f"{path} belongs to another log")
        if checkpoint["is_damaged"]:
            return self._add("fault", None, f"{path}: {checkpoint['rejection']}")
        if mark is None:
            is_beyond = checkpoint["index"] > self.chain[-1]["last_index"]
            return self._ends_before(checkpoint) if counts and is_beyond else None
        parts = list(PARTS) if checkpoint["index"] < self.unproven_from else ["chain"]
        for part in parts:
            if mark[part] and checkpoint[part] and mark[part] != checkpoint[part]:
                if counts:
                    self._add("fault", None, f"the log's {PARTS[part]} does not match {path}")
                return None
        if not checkpoint["rejection"] and self.evidence["policy"] != "none":
            self.confirmed.append(checkpoint)
        return None

    @property
    def signed_through(self) -> int | None:
        return max((int(one["index"]) for one in self.confirmed), default=None)

    @property
    def name(self) -> str:
        if self.findings:
            return self.findings[0].verdict
        if not self.confirmed:
            return "signatures_not_checked"
        return "intact" if self.evidence["policy"] == "given" else "keys_not_given"

    @property
    def status(self) -> int:
        return VERDICTS[self.name][0] if self.findings else 0

    @property
    def sentence(self) -> str:
        if self.findings:
            worst = [str(one).rstrip(".") for one in self.findings if one.verdict == self.name]
            after = AFTER_FALSE_CLAIMS if self.name == "false_claims" else ""
            return f"{VERDICTS[self.name][1]}: {'; '.join(worst[:3])}.{after}"
        if not self.confirmed:
            return "Hashes and ledger are consistent; no trusted signature covers them."
        newest = max(self.confirmed, key=lambda one: int(one["index"]))
        signed = f"signed up to batch {newest['index']} by {', '.join(newest['signers'])}."
        if self.name == "intact":
            return f"Intact, {signed}"
        return f"Consistent, {signed} The keys were found beside the log: pass --policy."
