"""The readers and verifiers that share no code with the product have the generated tables."""

import re

import read_segment
from conftest import ROOT
from syncpay.tables import OUTCOME_CODES, POSTING_TYPES, RECORD_KINDS

CONSOLE = (ROOT / "Sources/Node/Console/Web/evidence.js").read_text()


def words(pattern, text):
    return re.findall(r"\w+", re.search(pattern, text, re.DOTALL)[1])


def test_they_know_every_type_of_posting():
    script = (ROOT / "tools/verify_evidence.py").read_text()
    assert tuple(words(r"name = \((.*?)\)\[kind\]", script)) == POSTING_TYPES
    assert tuple(words(r"const type = \[(.*?)\]\[first", CONSOLE)) == POSTING_TYPES


def test_they_know_every_kind_of_operation():
    listed = words(r"const types = \{(.*?)\}", CONSOLE)
    assert dict(zip(map(int, listed[::2]), listed[1::2], strict=True)) == RECORD_KINDS
    assert {kind: read_segment.KINDS[kind][0] for kind in RECORD_KINDS} == RECORD_KINDS


def test_the_second_reader_knows_every_kind_of_record():
    source = (ROOT / "Sources/Core/LedgerRecords/Events/EventKind.swift").read_text()
    # A check exists only as a leg of a group.
    kinds = re.findall(r"case (?!check )\w+ = (\d+)", source)
    assert set(map(int, kinds)) == set(read_segment.KINDS)


def test_the_verifier_in_the_browser_knows_every_rejection():
    rejections = {number: name for number, name in OUTCOME_CODES.items() if number >= 16}
    assert dict(enumerate(words("rejections = `(.*?)`", CONSOLE), 16)) == rejections
