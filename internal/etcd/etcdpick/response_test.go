package etcdpick

import (
	"bytes"
	"context"
	"math/rand/v2"
	"net"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"
)

func randomResponse(seed uint64) *pb.TxnResponse {
	r := rand.New(rand.NewPCG(seed, 0))
	resp := &pb.TxnResponse{Header: &pb.ResponseHeader{Revision: r.Int64()}, Succeeded: r.IntN(2) == 0}
	for range 1 + r.IntN(4) {
		page := &pb.RangeResponse{More: r.IntN(2) == 0, Count: r.Int64()}
		for range r.IntN(8) {
			value := bytes.Repeat([]byte{byte(1 + r.IntN(255))}, r.IntN(1<<r.IntN(17)))
			page.Kvs = append(page.Kvs, &mvccpb.KeyValue{Key: []byte("key"), ModRevision: r.Int64(), Value: value, Lease: r.Int64()})
		}
		resp.Responses = append(resp.Responses, &pb.ResponseOp{Response: &pb.ResponseOp_ResponseRange{ResponseRange: page}})
	}
	return resp
}

// randomKV answers a transaction with the response whose seed is the length of its key.
type randomKV struct{ pb.UnimplementedKVServer }

func (randomKV) Txn(_ context.Context, r *pb.TxnRequest) (*pb.TxnResponse, error) {
	return randomResponse(uint64(len(r.Success[0].GetRequestRange().Key))), nil
}

// Responses are the same with a ResponseBuffer and without, and only then do their long values point into it.
func TestResponseBuffer(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer()
	pb.RegisterKVServer(server, randomKV{})
	go server.Serve(ln)
	defer server.Stop()
	cli, err := clientv3.New(clientv3.Config{Endpoints: []string{ln.Addr().String()}, DialOptions: DialOptions()})
	if err != nil {
		t.Fatal(err)
	}
	defer cli.Close()
	var buffer ResponseBuffer
	defer buffer.Release()
	for seed := uint64(1); seed < 5000; seed += 51 {
		ctx, buffered := t.Context(), seed%2 == 0
		if buffered {
			ctx = buffer.With(ctx)
		}
		got, err := cli.Txn(ctx).Then(clientv3.OpGet(string(make([]byte, seed)))).Commit()
		if err != nil || !proto.Equal((*pb.TxnResponse)(got), randomResponse(seed)) {
			t.Fatalf("seed %d: the response differs: %v", seed, err)
		}
		clear(buffer.b)
		for _, kv := range got.Responses[0].GetResponseRange().Kvs {
			if len(kv.Value) >= aliasFrom && (kv.Value[0] == 0) != buffered {
				t.Fatalf("seed %d: a long value is in the buffer: %v", seed, !buffered)
			}
		}
	}
}

func TestTruncatedResponsesDecodeAsInProto(t *testing.T) {
	var buffer ResponseBuffer
	var got, want pb.TxnResponse
	for seed := range uint64(200) {
		b, _ := proto.Marshal(randomResponse(seed))
		b = b[:len(b)*int(1+seed%4)/4]
		err, wantErr := buffer.decode(mem.BufferSlice{mem.SliceBuffer(b)}, &got), proto.Unmarshal(b, &want)
		if (err == nil) != (wantErr == nil) || err == nil && !proto.Equal(&got, &want) {
			t.Fatalf("seed %d: %v, want %v", seed, err, wantErr)
		}
	}
}
