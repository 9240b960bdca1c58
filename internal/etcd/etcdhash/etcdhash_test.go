package etcdhash

import (
	"context"
	"errors"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/test/bubble"
)

// twoMembers has a member "b" that lags, and gives one scripted answer after the other.
type twoMembers struct{ answers string }

func (*twoMembers) Status(_ context.Context, url string) (*clientv3.StatusResponse, error) {
	return &clientv3.StatusResponse{Header: &pb.ResponseHeader{Revision: map[string]int64{"a": 9, "b": 7}[url]}}, nil
}

func (m *twoMembers) HashKV(_ context.Context, url string, revision int64) (*clientv3.HashKVResponse, error) {
	answer := byte('=')
	if url == "b" {
		answer, m.answers = m.answers[0], m.answers[min(1, len(m.answers)-1):]
	}
	switch {
	case revision != 7, answer == '!':
		return nil, errors.New("no answer")
	case answer == 'c':
		return &clientv3.HashKVResponse{Hash: 1, CompactRevision: 5}, nil
	}
	return &clientv3.HashKVResponse{Hash: uint32(answer)}, nil
}

func TestCompare(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		for answers, want := range map[string]string{
			"=": "equal", "x=": "equal", "cc=": "equal", "x": "differ", "ccccxcx": "differ", "c": "unknown", "!": "unknown", "x!": "unknown",
		} {
			got := "unknown"
			if err := Compare(t.Context(), &twoMembers{answers}, []string{"a", "b"}); err == nil {
				got = "equal"
			} else if errors.Is(err, ErrDiffer) {
				got = "differ"
			}
			if got != want {
				t.Errorf("%s: %s, want %s", answers, got, want)
			}
		}
	})
}
