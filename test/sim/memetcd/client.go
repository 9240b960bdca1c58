package memetcd

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/redoubtdb/redoubt/test/sim/fabric"
)

// Client returns a client on a host. Its KV, Lease and Maintenance are etcd's own code, on top of an
// in-memory replacement for gRPC. Like a client inside etcd's process it has no ActiveConnection.
func (s *Server) Client(h *fabric.Host) *clientv3.Client {
	c := conn{s, h}
	cli := clientv3.NewCtxClient(context.Background())
	cli.KV = clientv3.NewKVFromKVClient(kvClient{conn: c}, cli)
	cli.Lease = clientv3.NewLeaseFromLeaseClient(leaseClient{conn: c}, cli, time.Second)
	cli.Maintenance = clientv3.NewMaintenanceFromMaintenanceClient(maintenanceClient{conn: c}, cli)
	w := &watcher{conn: c}
	w.open, w.close = context.WithCancel(h.Context())
	cli.Watcher = w
	return cli
}

// conn connects a host to the server.
type conn struct {
	s    *Server
	host *fabric.Host
}

// unavailableAfter is how long a request takes to fail with codes.Unavailable. It stands for the retries of
// etcd's client, and keeps callers that repeat at once from spinning.
const unavailableAfter = 100 * time.Millisecond

// call runs a handler under the server's lock. Its errors are those of gRPC.
func call[Req, Resp any](ctx context.Context, c conn, r Req, handle func(Req) (Resp, error)) (Resp, error) {
	type answer struct {
		resp Resp
		err  error
	}
	a, err := fabric.Call(ctx, c.host, c.s.host, func() (a answer) {
		c.s.mu.Lock()
		defer c.s.mu.Unlock()
		if c.s.stopped {
			return answer{err: rpctypes.ErrGRPCNoLeader}
		}
		rev := c.s.store.rev
		a.resp, a.err = handle(r)
		c.s.usage.countRequest(a.resp, c.s.store.rev != rev)
		return a
	})
	switch {
	case err == nil:
		err = a.err
	case errors.Is(err, fabric.ErrKilled):
		err = status.Error(codes.Canceled, err.Error())
	case errors.Is(err, fabric.ErrRefused), errors.Is(err, fabric.ErrReset):
		err = status.Error(codes.Unavailable, err.Error())
	default:
		err = status.FromContextError(err).Err()
	}
	if status.Code(err) == codes.Unavailable {
		select {
		case <-time.After(unavailableAfter):
		case <-ctx.Done():
		}
	}
	return a.resp, err
}

type kvClient struct {
	pb.KVClient
	conn
}

func (c kvClient) Txn(ctx context.Context, r *pb.TxnRequest, _ ...grpc.CallOption) (*pb.TxnResponse, error) {
	copyPuts(r)
	return call(ctx, c.conn, r, c.s.txn)
}

// copyPuts stands for serialization: the caller may reuse its buffers while the request is still on its way.
func copyPuts(r *pb.TxnRequest) {
	for _, op := range slices.Concat(r.Success, r.Failure) {
		if put := op.GetRequestPut(); put != nil {
			put.Key, put.Value = bytes.Clone(put.Key), bytes.Clone(put.Value)
		} else if nested := op.GetRequestTxn(); nested != nil {
			copyPuts(nested)
		}
	}
}

// single runs one operation. The response is nil after an error.
func (c kvClient) single(ctx context.Context, op *pb.RequestOp) (*pb.ResponseOp, error) {
	resp, err := c.Txn(ctx, &pb.TxnRequest{Success: []*pb.RequestOp{op}})
	if err != nil {
		return nil, err
	}
	return resp.Responses[0], nil
}

func (c kvClient) Range(ctx context.Context, r *pb.RangeRequest, _ ...grpc.CallOption) (*pb.RangeResponse, error) {
	resp, err := c.single(ctx, &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: r}})
	return resp.GetResponseRange(), err
}

func (c kvClient) Put(ctx context.Context, r *pb.PutRequest, _ ...grpc.CallOption) (*pb.PutResponse, error) {
	resp, err := c.single(ctx, &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: r}})
	return resp.GetResponsePut(), err
}

func (c kvClient) DeleteRange(ctx context.Context, r *pb.DeleteRangeRequest, _ ...grpc.CallOption) (*pb.DeleteRangeResponse, error) {
	resp, err := c.single(ctx, &pb.RequestOp{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: r}})
	return resp.GetResponseDeleteRange(), err
}

func (c kvClient) Compact(ctx context.Context, r *pb.CompactionRequest, _ ...grpc.CallOption) (*pb.CompactionResponse, error) {
	return call(ctx, c.conn, r, c.s.compact)
}

type leaseClient struct {
	pb.LeaseClient
	conn
}

func (c leaseClient) LeaseGrant(ctx context.Context, r *pb.LeaseGrantRequest, _ ...grpc.CallOption) (*pb.LeaseGrantResponse, error) {
	return call(ctx, c.conn, r, c.s.grant)
}

func (c leaseClient) LeaseRevoke(ctx context.Context, r *pb.LeaseRevokeRequest, _ ...grpc.CallOption) (*pb.LeaseRevokeResponse, error) {
	return call(ctx, c.conn, r, c.s.revoke)
}

func (c leaseClient) LeaseTimeToLive(ctx context.Context, r *pb.LeaseTimeToLiveRequest, _ ...grpc.CallOption) (*pb.LeaseTimeToLiveResponse, error) {
	return call(ctx, c.conn, r, c.s.timeToLive)
}

func (c leaseClient) LeaseKeepAlive(ctx context.Context, _ ...grpc.CallOption) (pb.Lease_LeaseKeepAliveClient, error) {
	return &keepAliveStream{conn: c.conn, ctx: ctx, requests: make(chan *pb.LeaseKeepAliveRequest, 64)}, nil
}

// keepAliveStream makes each request's round trip when its answer is asked for.
type keepAliveStream struct {
	grpc.ClientStream
	conn
	ctx      context.Context
	requests chan *pb.LeaseKeepAliveRequest
}

func (k *keepAliveStream) Send(r *pb.LeaseKeepAliveRequest) error {
	select {
	case k.requests <- r:
		return nil
	case <-k.ctx.Done():
		return status.FromContextError(k.ctx.Err()).Err()
	}
}

func (k *keepAliveStream) Recv() (*pb.LeaseKeepAliveResponse, error) {
	select {
	case r := <-k.requests:
		return call(k.ctx, k.conn, r, k.s.keepAlive)
	case <-k.ctx.Done():
		return nil, status.FromContextError(k.ctx.Err()).Err()
	}
}

func (k *keepAliveStream) CloseSend() error         { return nil }
func (k *keepAliveStream) Context() context.Context { return k.ctx }

type maintenanceClient struct {
	pb.MaintenanceClient
	conn
}

func (c maintenanceClient) Status(ctx context.Context, r *pb.StatusRequest, _ ...grpc.CallOption) (*pb.StatusResponse, error) {
	return call(ctx, c.conn, r, c.s.status)
}
