import Telemetry
import Testing

@Suite struct MetricTests {
  @Test func `metrics are written in the Prometheus text format`() {
    var distribution = Distribution(bounds: [0.5, 1])
    for value in [0.25, 0.75, 0.75, 3] { distribution.observe(value) }
    let families = [
      MetricFamily(
        Metric(
          .counter, "requests_total", "Requests",
          labels: [Metric.Label("route", "paths", atMost: 2)]),
        [Sample(3, labels: [#"/a"b\"#]), Sample(0, labels: ["/c\nd"])]),
      MetricFamily(Metric(.gauge, "free_bytes", unit: "bytes", "Free"), [Sample(0.5)]),
      MetricFamily(
        Metric(.histogram, "wait_seconds", unit: "seconds", "Waited"),
        [Sample(.distribution(distribution))]),
    ]
    #expect(
      MetricText.prometheus(families) == #"""
        # HELP syncpay_requests_total Requests.
        # TYPE syncpay_requests_total counter
        syncpay_requests_total{route="/a\"b\\"} 3
        syncpay_requests_total{route="/c\nd"} 0
        # HELP syncpay_free_bytes Free.
        # TYPE syncpay_free_bytes gauge
        syncpay_free_bytes 0.5
        # HELP syncpay_wait_seconds Waited.
        # TYPE syncpay_wait_seconds histogram
        syncpay_wait_seconds_bucket{le="0.5"} 1
        syncpay_wait_seconds_bucket{le="1"} 3
        syncpay_wait_seconds_bucket{le="+Inf"} 4
        syncpay_wait_seconds_sum 4.75
        syncpay_wait_seconds_count 4

        """#)
  }

  @Test func `a quantile is interpolated within its range`() {
    var distribution = Distribution(bounds: [1, 2, 4])
    #expect(distribution.quantile(0.95) == 0)
    for _ in 0..<50 { distribution.observe(0.5) }
    for _ in 0..<50 { distribution.observe(3) }
    #expect(distribution.quantile(0.25) == 0.5)
    #expect(distribution.quantile(0.95) == 2.9)
    distribution.observe(100)
    #expect(distribution.quantile(1) == 100)
  }
}
