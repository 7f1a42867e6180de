package import LedgerRecords
package import Bytes
package import Ledger
package import Raft
import SegmentLog

/// Settings of one replica, fixed at its start. They include all its limits.
package struct ReplicaConfiguration: Sendable {
  /// The ID of the cluster.
  package var cluster: ClusterID
  /// Settings of consensus: this node, the voters, timeouts in ticks.
  package var raft: RaftConfiguration
  /// The initial members with their addresses; empty on a node that will be added to a cluster.
  package var members: [ClusterMember]
  /// The random number created with this node's data directory; 0 if there is none.
  package var directoryID: UInt64 = 0
  /// Number of times a node was started on this data directory, including this start.
  package var start: UInt64 = 0
  /// The Ed25519 public key of this node's signatures, 32 bytes; empty if it signs nothing.
  package var publicKey: [UInt8] = []
  /// The name of this node in answers; empty to use its number.
  package var name = ""
  /// The address where clients reach this node, `host:port`; empty to announce none.
  package var clientAddress = ""
  /// Whether the operator accepts, for this start only, a log that ends before a checkpoint that
  /// the node has signed.
  package var isLogVouchedFor = false
  /// Whether the data directory was restored from a backup. The keys in its log may be lost then.
  package var isRestored = false
  /// The number of restore marks that the log must reach, because an operator has accepted it.
  package var owedMarkCount: UInt32 = 0
  /// What an earlier run on this data directory has learned about a restore.
  package var outdatedness: Outdatedness?
  /// The rules that this node, as the leader, logs before the first operation; nil for none.
  package var firstRules: AccountRules?
  /// The API key that is logged with ``firstRules``; nil for none.
  package var firstKey: FirstKey?
  /// When this node helps to begin a new ledger.
  package var founding = Founding.atOnce
  /// Whether the running node gets missing files of results again, so that a start needs none.
  package var restoresResults = false
  /// The public keys with which members signed before the log named keys. A member without a key in
  /// the log or in ``members`` must prove this one, and a leader writes it into the log.
  package var earlierKeys: [NodeID: [UInt8]] = [:]
  /// Most events in one batch.
  package var batchEventsMax = 8192
  /// Most bytes of uncompressed records in one batch. Invariant: at most the segment format's
  /// limit.
  package var batchByteCountMax = 1 << 20
  /// Most bytes of batches in one append, unless it has only one. A follower hears nothing from its
  /// leader while an append crosses their link.
  package var appendByteCountMax: Int = 1 << 20
  /// Most batches that the leader has proposed and that are not committed yet. More of them overlap
  /// disk and network better; fewer make larger batches.
  package var batchesInFlightMax = 2
  /// Most batches that the leader has proposed and that its own disk has not made durable. If the
  /// disk hangs while the followers continue, this limits the leader's memory.
  package var batchesUnsyncedMax = 256
  /// Most batches that the leader has proposed and that its own ledger has not applied. If the
  /// ledger falls behind, this limits the leader's memory.
  package var batchesUnappliedMax = 256
  /// Most bytes of batches that a follower keeps in memory, but has not applied, before it ignores
  /// further ones. The leader sends those again.
  package var unappliedByteCountMax = 256 << 20
  /// Most bytes of uncompressed records that are built, opened or applied on the node's event loop.
  /// More are left to its stages.
  package var inlineByteCountMax = 16 << 10
  /// Most steps of operations that the event loop applies at a time. Bytes do not bound them: a
  /// group of refunds makes up to 4,096 steps from less than 1 KiB.
  package var inlineStepCountMax = 512
  /// Most batches that wait to be proposed. Further events from other nodes are dropped; their
  /// senders send them again.
  package var openBatchesMax = 64
  /// Most bytes in a segment. A batch that would exceed the limit starts a new one.
  package var segmentByteCountMax = 64 << 20
  /// LZ4 compression level of new batches (0 = fast, 3 and more = high compression).
  package var compressionLevel = 0
  /// Most pending payments of this node's clients.
  package var pendingPaymentsMax = 20_000
  /// Most pending linearizable reads of this node's clients.
  package var pendingReadsMax = 20_000
  /// Ticks after which a read that could not be confirmed is refused. At a follower it takes a
  /// round trip to the leader, and one between the leader and its majority.
  package var readTicksMax: Int { max(300, 2 * raft.roundTripTicksMax + 50) }
  /// Whether the node has time servers. As the only voter it then expires no hold by its own clock.
  package var hasTimeServers = false
  /// Ticks after which a payment without a result is answered as in doubt.
  package var answerTicksMax = 500
  /// Most ticks that the end of a change of members waits for signatures of the old voters. Voters
  /// that leave the cluster cannot sign afterwards.
  package var successionTicksMax = 300
  /// Ticks after which a forwarded payment without a result is sent again.
  package var resendTicks = 100
  /// Ticks between two reports of this node's ledger digest to the other nodes.
  package var digestTicks = 100
  /// Ticks between two updates of the commit index in the hard state.
  package var recordCommitTicks = 100
  /// Ticks without a new batch after which the leader writes an empty one, whose header says that
  /// the last events are committed.
  package var quietTicks = 25
  /// Most nanoseconds that hybrid time may be ahead of corrected time.
  package var hybridAheadNanosecondsMax: Int64 = 500_000_000
  /// Most bytes of batches in memory. Above it, applied batches are evicted; followers that need
  /// them are then served from disk.
  package var cacheByteCountMax = 32 << 20
  /// Whether the lookup keys of a segment are collected while it is applied. If not, they are read
  /// from its file when it is sealed.
  package var collectsKeys = true
  /// Most events in a segment. The data for a segment's index is in memory until the segment is
  /// sealed.
  package var segmentEventCountMax = SegmentFormat.segmentEventCountMax
  /// Approximate number of transactions that the ledger keeps in memory. The ids of older ones are
  /// in files.
  package var heldTransactionsMax = LedgerState.recentCountDefault
  /// Number of steps after which a segment ends. They stay in memory while it is open.
  var segmentStepCountMax: Int { max(heldTransactionsMax / 2, 1 << 14) }
  /// Most bytes of the filters of these files.
  package var idFilterByteCountMax = LedgerState.filterByteCountDefault
  /// Most payments at a time whose ids are searched for in these files. Further ones are answered
  /// as in doubt.
  package var searchesMax = 256
  /// The features that this node knows.
  package var features = FeatureSet()
  /// Faults that the simulator injects into the ledger; empty everywhere else.
  package var ledgerCanary: LedgerCanary = []
  /// A fault in the handling of restores that the simulator injects; nil everywhere else.
  package var historyCanary: HistoryCanary?
  /// A fault in the handling of stalls that the simulator injects; nil everywhere else.
  package var stallCanary: StallCanary?
  /// A fault that the simulator injects: a leader applies batches, and answers their clients, as
  /// soon as they are on its own disk.
  package var appliesUncommitted = false

  /// A configuration with the defaults of <doc:Configuration> and a tick of 10 ms.
  package init(cluster: ClusterID, raft: RaftConfiguration) {
    self.cluster = cluster
    self.raft = raft
    members = raft.initial.members.map { ClusterMember(id: $0) }
  }
}
