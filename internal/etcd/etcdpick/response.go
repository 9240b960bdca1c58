package etcdpick

import (
	"context"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/redoubtdb/redoubt/internal/mem/bufpool"
)

// aliasFrom is the size from which a field is left in a ResponseBuffer. A smaller one is cheaper to copy.
const aliasFrom = 2 << 10

// ResponseBuffer holds the responses to a series of requests, one at a time, so that reading much leaves no garbage.
// Long keys and values of a response point into it, and are valid until the next request or Release. The zero value
// is ready. It has no effect on a client without DialOptions.
type ResponseBuffer struct{ b []byte }

type responseBufferKey struct{}

// With returns a context whose requests use r. They must not run concurrently.
func (r *ResponseBuffer) With(ctx context.Context) context.Context {
	return context.WithValue(ctx, responseBufferKey{}, r)
}

// Release gives up the memory.
func (r *ResponseBuffer) Release() {
	bufpool.Put(r.b)
	r.b = nil
}

// useResponseBuffer is the interceptor that passes a context's ResponseBuffer to the codec.
func useResponseBuffer(ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	if r, ok := ctx.Value(responseBufferKey{}).(*ResponseBuffer); ok {
		opts = append(slices.Clip(opts), grpc.ForceCodecV2(codec{response: r}))
	}
	return invoke(ctx, method, req, reply, cc, opts...)
}

func (r *ResponseBuffer) decode(data mem.BufferSlice, m proto.Message) error {
	r.b = bufpool.Grow(r.b[:0], data.Len())[:data.Len()]
	data.CopyTo(r.b)
	proto.Reset(m)
	return mergeAliased(r.b, m.ProtoReflect())
}

// mergeAliased decodes b into m without copying long byte strings. It leaves all other fields to package proto.
func mergeAliased(b []byte, m protoreflect.Message) error {
	for len(b) > 0 {
		number, wireType, n := protowire.ConsumeField(b)
		if n < 0 {
			return protowire.ParseError(n)
		}
		var field protoreflect.FieldDescriptor
		if wireType == protowire.BytesType && n >= aliasFrom {
			field = m.Descriptor().Fields().ByNumber(number)
		}
		if err := mergeField(b[:n], field, m); err != nil {
			return err
		}
		b = b[n:]
	}
	return nil
}

// mergeField decodes one well-formed field with its tag. long describes it if it is long and known; otherwise it is nil.
func mergeField(b []byte, long protoreflect.FieldDescriptor, m protoreflect.Message) error {
	if long != nil && !long.IsMap() {
		_, _, tag := protowire.ConsumeTag(b)
		value, _ := protowire.ConsumeBytes(b[tag:])
		switch kind := long.Kind(); {
		case kind == protoreflect.MessageKind && long.IsList():
			return mergeAliased(value, m.Mutable(long).List().AppendMutable().Message())
		case kind == protoreflect.MessageKind:
			return mergeAliased(value, m.Mutable(long).Message())
		case kind == protoreflect.BytesKind && !long.IsList():
			m.Set(long, protoreflect.ValueOfBytes(slices.Clip(value)))
			return nil
		}
	}
	return proto.UnmarshalOptions{Merge: true}.Unmarshal(b, m.Interface())
}
