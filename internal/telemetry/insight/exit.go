package insight

// DroppedAtShutdown begins the error with which a node exits if it has dropped replies while it was stopping. The
// control plane finds it in the agent's report, also across versions, so the text must not change.
const DroppedAtShutdown = "stopped before every client had read the replies to its writes"
