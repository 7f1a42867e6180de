"""Measures the figures of the benchmarks page. tools/evaluate.sh runs it."""
