"""Released clients and commands match these words, so nodes must keep them."""

from conftest import eventually, operate, payment, slowed


def test_the_sentences_that_releases_match(start):
    cluster = start(1)
    http = cluster.http()
    # The Swift client and the commands of 1.4.0 recognize a missing route by this end.
    assert http.delete("/v1/holds").json()["error"].endswith("; use one of these methods")
    # All clients of 1.3.0 and 1.4.0 take exactly this sentence for that of a node before 1.3.0.
    assert http.get("/v1/events?after=x").json()["error"] != "after must be a whole number"
    # The commands up to 1.4.0 tell a rejection by this word, and show what follows the colon.
    operate(http, [{"type": "open_account", "account": "ann", "floor": "0"}])
    plain = {"sender": "ann", "receiver": "shop", "amount": "1"}
    for error in [
        http.post("/payment", json=plain).json()["error"],
        http.post("/v1/payments", json=[plain]).json()[0]["error"],
        operate(http, [payment("ann", "shop")])[0]["error"],
    ]:
        head, _, cause = error.partition(": ")
        assert " rejected" in head and "floor" in cause
    # The doctor up to 1.4.0 advises to wait for a node that says this.
    cluster.flood(5)
    cluster.kill(0)
    cluster.start(0)
    with slowed(cluster.processes[0], pause=0.2):
        assert "is starting" in eventually(lambda: cluster.ask("/status")).json()["error"]
