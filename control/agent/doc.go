// Package agent runs the nodes that are assigned to a host, and reports their status in etcd (package fleet).
// Each node is a `redoubt node` process with its own directory.
//
// # Guarantees
//
//   - A node has at most one process at any time. The process inherits the lock on its directory from the
//     agent and holds it until it exits. That lock, not a PID, decides whether the node is running.
//   - Nodes outlive the agent, however it exits. The next agent on the same directory adopts the running
//     nodes and detects those that have exited.
//   - Once the agent knows that a process has exited, it ends any leader lease that the process held, and
//     only then restarts the node. So the shard need not wait for the lease to expire, and a live primary
//     never loses its lease this way.
//   - The agent never signals a PID that may have been reused.
//   - A node runs its assigned version. For the agent's own version that is the running binary, even if the
//     file on disk has been replaced.
//   - The host's relay (package control/relay) is supervised like a node, and outlives the nodes too.
//   - If the private keys of an assignment cannot be unwrapped, the node keeps running, and restarts, with
//     its previous configuration.
//   - To stop a node, the agent sends SIGTERM, which makes a primary fail over. It kills the node after a
//     grace period, and removes its directory. It does the same with a node that is no longer assigned.
//   - A running node is not stopped or restarted because etcd has lost its assignment. The agent detects that
//     by a decrease in the etcd revision of its assignments (hold.go).
//
// # Structure
//
// The type core is a state machine without I/O or a clock, which turns observations into steps. Agent drives
// it: one goroutine executes the steps and feeds back their results. The type machine abstracts processes and
// directories.
//
// The agent has no login on its nodes: it probes the client port with QUIT, and asks /healthz whether the
// data is loaded. It asks each engine for its features (`redoubt version --json`), and reports the engines
// that can run in cluster mode.
//
// # A node's directory
//
//	nodes/<node>/lock         held by the node's process
//	nodes/<node>/launch.json  the parameters that it was started with
//	nodes/<node>/pid          its PID and the process's start time
//	nodes/<node>/stopping     when it was asked to stop, if it was
//	nodes/<node>/node.yaml    its configuration, with secrets: mode 0600
//	nodes/<node>/tls/         certificates and keys, for clients and for etcd
//	nodes/<node>/metrics.sock its metrics socket, accessible only to its user
//	nodes/<node>/snapshot.sock likewise, for saving its memory (package snapsocket)
//	nodes/<node>/log          its output; rotated to log.1, log.2, ...
package agent
