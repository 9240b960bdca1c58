package etcdembed

import "google.golang.org/grpc"

const (
	// window is how many bytes a client may send ahead, as in package etcdpick. Left to estimate it, gRPC sends a ping
	// for almost every append, which costs both sides a further read and write.
	window = 4 << 20
	// streamWorkers keep their stacks, which a new goroutine would grow again for each request. A watch stream occupies
	// one, and a request that finds none free gets a new goroutine.
	streamWorkers = 64
)

// serverOptions lower the CPU time of a small request.
func serverOptions() []grpc.ServerOption {
	return []grpc.ServerOption{grpc.StaticStreamWindowSize(window), grpc.StaticConnWindowSize(window), grpc.NumStreamWorkers(streamWorkers)}
}
