"""The audit segment by segment: Parquet, and Apache Spark.

`syncpay-audit segment` judges every record. This package runs it, and joins what it writes. It
imports nothing else of `syncpay`, because only it is sent to Spark's executors.
"""
