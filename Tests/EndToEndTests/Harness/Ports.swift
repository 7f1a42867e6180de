import enum CommandKit.LoopbackPorts

/// Reserves ports, so that a stopped node finds its port free when it restarts.
func freePorts(_ count: Int) throws -> [Int] { try LoopbackPorts.reserve(count) }
