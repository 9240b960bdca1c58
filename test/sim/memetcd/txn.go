package memetcd

import (
	"bytes"
	"cmp"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
)

// etcd's default limits.
const (
	maxTxnOps       = 128
	maxRequestBytes = 1536 << 10
)

// txn runs a transaction; a single operation is a transaction of one. Like etcd it first evaluates all
// comparisons, nested ones included, and validates the chosen operations, so that it fails without any effect.
func (s *Server) txn(r *pb.TxnRequest) (*pb.TxnResponse, error) {
	if err := checkLimits(r, maxTxnOps); err != nil {
		return nil, err
	}
	if payload(r) > maxRequestBytes {
		return nil, rpctypes.ErrGRPCRequestTooLarge
	}
	p := plan{succeeded: map[*pb.TxnRequest]bool{}}
	if err := s.plan(r, &p); err != nil {
		return nil, err
	}
	header := s.header()
	resp := s.apply(r, &p, header)
	s.commit()
	header.Revision = s.store.rev
	return resp, nil
}

// checkLimits counts operations as etcd does: a nested transaction may have what its parent has left.
func checkLimits(r *pb.TxnRequest, most int) error {
	used := max(len(r.Compare), len(r.Success), len(r.Failure))
	if used > most {
		return rpctypes.ErrGRPCTooManyOps
	}
	for _, op := range slices.Concat(r.Success, r.Failure) {
		if nested := op.GetRequestTxn(); nested != nil {
			if err := checkLimits(nested, most-used); err != nil {
				return err
			}
		}
	}
	return nil
}

// payload is the bytes of the keys and values that a transaction may write.
func payload(r *pb.TxnRequest) (n int) {
	for _, op := range slices.Concat(r.GetSuccess(), r.GetFailure()) {
		n += len(op.GetRequestPut().GetKey()) + len(op.GetRequestPut().GetValue()) + payload(op.GetRequestTxn())
	}
	return n
}

// plan is the path that a transaction takes.
type plan struct {
	succeeded map[*pb.TxnRequest]bool
	puts      [][]byte
	deletes   []span
}

func (p *plan) branch(r *pb.TxnRequest) []*pb.RequestOp {
	if p.succeeded[r] {
		return r.Success
	}
	return r.Failure
}

func (s *Server) plan(r *pb.TxnRequest, p *plan) error {
	p.succeeded[r] = !slices.ContainsFunc(r.Compare, func(c *pb.Compare) bool { return !s.holds(c) })
	for _, op := range p.branch(r) {
		var err error
		switch op := op.Request.(type) {
		case *pb.RequestOp_RequestRange:
			err = s.store.checkRevision(op.RequestRange.Revision)
		case *pb.RequestOp_RequestPut:
			err = cmp.Or(p.put(op.RequestPut.Key), s.checkPut(op.RequestPut))
		case *pb.RequestOp_RequestDeleteRange:
			err = p.delete(span{op.RequestDeleteRange.Key, op.RequestDeleteRange.RangeEnd})
		case *pb.RequestOp_RequestTxn:
			err = s.plan(op.RequestTxn, p)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// put refuses a key that the transaction also puts or deletes elsewhere.
func (p *plan) put(key []byte) error {
	if slices.ContainsFunc(p.puts, span{key: key}.contains) || slices.ContainsFunc(p.deletes, func(r span) bool { return r.contains(key) }) {
		return rpctypes.ErrGRPCDuplicateKey
	}
	p.puts = append(p.puts, key)
	return nil
}

func (p *plan) delete(r span) error {
	if slices.ContainsFunc(p.puts, r.contains) {
		return rpctypes.ErrGRPCDuplicateKey
	}
	p.deletes = append(p.deletes, r)
	return nil
}

func (s *Server) checkPut(r *pb.PutRequest) error {
	switch {
	case len(r.Key) == 0:
		return rpctypes.ErrGRPCEmptyKey
	case r.Lease != 0 && s.leases[r.Lease] == nil:
		return rpctypes.ErrGRPCLeaseNotFound
	case (r.IgnoreValue || r.IgnoreLease) && len(s.store.current(span{key: r.Key})) == 0:
		return rpctypes.ErrGRPCKeyNotFound
	}
	return nil
}

// holds evaluates a comparison. An absent key has zero revisions, version and lease, and no value at all.
func (s *Server) holds(c *pb.Compare) bool {
	kvs := s.store.current(span{c.Key, c.RangeEnd})
	if len(kvs) == 0 {
		return c.Target != pb.Compare_VALUE && compare(c, &mvccpb.KeyValue{})
	}
	return !slices.ContainsFunc(kvs, func(kv *mvccpb.KeyValue) bool { return !compare(c, kv) })
}

func compare(c *pb.Compare, kv *mvccpb.KeyValue) bool {
	var order int
	switch c.Target {
	case pb.Compare_VALUE:
		order = bytes.Compare(kv.Value, c.GetValue())
	case pb.Compare_CREATE:
		order = cmp.Compare(kv.CreateRevision, c.GetCreateRevision())
	case pb.Compare_MOD:
		order = cmp.Compare(kv.ModRevision, c.GetModRevision())
	case pb.Compare_VERSION:
		order = cmp.Compare(kv.Version, c.GetVersion())
	case pb.Compare_LEASE:
		order = cmp.Compare(kv.Lease, c.GetLease())
	}
	switch c.Result {
	case pb.Compare_EQUAL:
		return order == 0
	case pb.Compare_NOT_EQUAL:
		return order != 0
	case pb.Compare_GREATER:
		return order > 0
	}
	return order < 0
}

// apply runs the planned operations. All responses share one header.
func (s *Server) apply(r *pb.TxnRequest, p *plan, header *pb.ResponseHeader) *pb.TxnResponse {
	resp := &pb.TxnResponse{Header: header, Succeeded: p.succeeded[r]}
	for _, op := range p.branch(r) {
		out := &pb.ResponseOp{}
		switch op := op.Request.(type) {
		case *pb.RequestOp_RequestRange:
			out.Response = &pb.ResponseOp_ResponseRange{ResponseRange: s.get(op.RequestRange, header)}
		case *pb.RequestOp_RequestPut:
			out.Response = &pb.ResponseOp_ResponsePut{ResponsePut: s.put(op.RequestPut, header)}
		case *pb.RequestOp_RequestDeleteRange:
			out.Response = &pb.ResponseOp_ResponseDeleteRange{ResponseDeleteRange: s.delete(op.RequestDeleteRange, header)}
		case *pb.RequestOp_RequestTxn:
			out.Response = &pb.ResponseOp_ResponseTxn{ResponseTxn: s.apply(op.RequestTxn, p, header)}
		}
		resp.Responses = append(resp.Responses, out)
	}
	return resp
}

func (s *Server) get(r *pb.RangeRequest, header *pb.ResponseHeader) *pb.RangeResponse {
	kvs := s.store.at(span{r.Key, r.RangeEnd}, r.Revision)
	resp := &pb.RangeResponse{Header: header, Count: int64(len(kvs))}
	if r.CountOnly {
		return resp
	}
	outside := func(rev, least, most int64) bool { return rev < least || most > 0 && rev > most }
	kvs = slices.DeleteFunc(kvs, func(kv *mvccpb.KeyValue) bool {
		return outside(kv.ModRevision, r.MinModRevision, r.MaxModRevision) || outside(kv.CreateRevision, r.MinCreateRevision, r.MaxCreateRevision)
	})
	if r.SortTarget != pb.RangeRequest_KEY {
		slices.SortStableFunc(kvs, func(a, b *mvccpb.KeyValue) int { return compareBy(r.SortTarget, a, b) })
	}
	if r.SortOrder == pb.RangeRequest_DESCEND {
		slices.Reverse(kvs)
	}
	if r.Limit > 0 && int64(len(kvs)) > r.Limit {
		kvs, resp.More = kvs[:r.Limit], true
	}
	for _, kv := range kvs {
		if kv = export(kv); r.KeysOnly {
			kv.Value = nil
		}
		resp.Kvs = append(resp.Kvs, kv)
	}
	return resp
}

func compareBy(target pb.RangeRequest_SortTarget, a, b *mvccpb.KeyValue) int {
	switch target {
	case pb.RangeRequest_VERSION:
		return cmp.Compare(a.Version, b.Version)
	case pb.RangeRequest_CREATE:
		return cmp.Compare(a.CreateRevision, b.CreateRevision)
	case pb.RangeRequest_MOD:
		return cmp.Compare(a.ModRevision, b.ModRevision)
	}
	return bytes.Compare(a.Value, b.Value)
}

func (s *Server) put(r *pb.PutRequest, header *pb.ResponseHeader) *pb.PutResponse {
	value, lease := r.Value, r.Lease
	if r.IgnoreValue {
		value = s.store.current(span{key: r.Key})[0].Value
	}
	if r.IgnoreLease {
		lease = s.store.current(span{key: r.Key})[0].Lease
	}
	resp := &pb.PutResponse{Header: header}
	if prev := s.store.put(r.Key, value, lease); r.PrevKv {
		resp.PrevKv = export(prev)
	}
	return resp
}

func (s *Server) delete(r *pb.DeleteRangeRequest, header *pb.ResponseHeader) *pb.DeleteRangeResponse {
	removed := s.store.remove(span{r.Key, r.RangeEnd})
	resp := &pb.DeleteRangeResponse{Header: header, Deleted: int64(len(removed))}
	if r.PrevKv {
		for _, kv := range removed {
			resp.PrevKvs = append(resp.PrevKvs, export(kv))
		}
	}
	return resp
}
