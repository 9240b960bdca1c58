package memetcd

import (
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
)

// Usage is what clients have asked of a server. Bytes are those of keys and values, without framing.
type Usage struct {
	Reads, ReadBytes   int // transactions that changed nothing, and the bytes that any transaction returned
	Writes             int // transactions that changed a key
	Scanned            int // keys in the ranges that were read, whether returned or not
	Renewals           int // of leases
	Compactions        int
	Events, EventBytes int // sent to watches
	Watches            int // open now
}

// TakeUsage returns the usage since the last call.
func (s *Server) TakeUsage() Usage {
	s.mu.Lock()
	defer s.mu.Unlock()
	u := s.usage
	u.Watches, s.usage = len(s.watches), Usage{}
	return u
}

// countRequest counts an answered request, which has written if it raised the revision.
func (u *Usage) countRequest(resp any, wrote bool) {
	switch resp := resp.(type) {
	case *pb.TxnResponse:
		if wrote {
			u.Writes++
		} else {
			u.Reads++
		}
		u.countRanges(resp)
	case *pb.LeaseKeepAliveResponse:
		u.Renewals++
	case *pb.CompactionResponse:
		u.Compactions++
	}
}

func (u *Usage) countEvents(events []*mvccpb.Event) {
	u.Events += len(events)
	for _, e := range events {
		u.EventBytes += len(e.Kv.Key) + len(e.Kv.Value)
	}
}

func (u *Usage) countRanges(resp *pb.TxnResponse) {
	for _, op := range resp.GetResponses() {
		u.countRanges(op.GetResponseTxn())
		u.Scanned += int(op.GetResponseRange().GetCount())
		for _, kv := range op.GetResponseRange().GetKvs() {
			u.ReadBytes += len(kv.Key) + len(kv.Value)
		}
	}
}
