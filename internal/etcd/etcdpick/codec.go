package etcdpick

import (
	"fmt"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"

	"github.com/redoubtdb/redoubt/internal/mem/bufpool"
)

// buffers is package bufpool as a mem.BufferPool. gRPC's own pool clears a whole megabyte for every message of more
// than 32 KiB.
type buffers struct{}

func (buffers) Get(n int) *[]byte { return new(bufpool.Get(n)[:n]) }
func (buffers) Put(b *[]byte)     { bufpool.Put(*b) }

// codec encodes protocol buffers in that pool. gRPC's own codec cannot be given one.
type codec struct {
	response *ResponseBuffer // nil: a response owns its memory
}

// Name is empty, so that requests keep the default content type.
func (codec) Name() string { return "" }

func (codec) Marshal(v any) (mem.BufferSlice, error) {
	m, ok := v.(proto.Message)
	if !ok {
		return nil, fmt.Errorf("etcdpick: cannot encode a %T", v)
	}
	var b []byte
	if size := proto.Size(m); !mem.IsBelowBufferPoolingThreshold(size) { // gRPC never returns a smaller buffer
		b = bufpool.Get(size)
	}
	b, err := proto.MarshalOptions{UseCachedSize: true}.MarshalAppend(b, m)
	if err != nil {
		return nil, err
	}
	return mem.BufferSlice{mem.NewBuffer(&b, buffers{})}, nil
}

func (c codec) Unmarshal(data mem.BufferSlice, v any) error {
	m, ok := v.(proto.Message)
	if !ok {
		return fmt.Errorf("etcdpick: cannot decode a %T", v)
	}
	if c.response != nil {
		return c.response.decode(data, m)
	}
	whole := data.MaterializeToBuffer(buffers{})
	defer whole.Free()
	return proto.Unmarshal(whole.ReadOnlyData(), m)
}
