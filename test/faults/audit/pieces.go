package audit

import (
	"strconv"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"
)

// piece is a key that holds a part of a large entry.
type piece struct {
	seq     uint64 // of the entry
	bytes   int64  // of key and value
	created int64  // revision
}

// pieceSeq reads the entry's number from the name of a piece's key.
func pieceSeq(key string) (seq uint64, ok bool) {
	name, ok := strings.CutPrefix(key, "pieces/")
	digits, _, _ := strings.Cut(name, "-")
	seq, err := strconv.ParseUint(digits, 10, 64)
	return seq, ok && err == nil
}

// putPiece counts a piece toward the head. Only a leader writes one, and only for the next entry.
func (h *head) putPiece(seq uint64, kv *mvccpb.KeyValue, live bool) []*finding {
	key := h.key(kv)
	p := piece{seq: seq, bytes: int64(len(kv.Key) + len(kv.Value)), created: kv.CreateRevision}
	h.bytes += p.bytes - h.pieces[key].bytes
	h.pieces[key] = p
	switch {
	case live && h.leaderRev == 0:
		return []*finding{found(checkFence, "%s was written while no node led the shard", key)}
	case live && seq != h.lastSeq()+1:
		return []*finding{found(checkFence, "%s was written while the log ended with entry %d", key, h.lastSeq())}
	}
	return nil
}

// removePiece checks the deletion of a piece, once the rest of its revision is applied.
func (h *head) removePiece(key string) []*finding {
	p := h.pieces[key]
	h.bytes -= p.bytes
	delete(h.pieces, key)
	if _, committed := h.entries[p.seq]; committed {
		return []*finding{found(checkFence, "%s was deleted while its entry is in etcd", key)}
	}
	return nil
}

// checkLeftPieces finds pieces that a trim or a campaign should have deleted, and reports each once.
func (h *head) checkLeftPieces() (all []*finding) {
	for key, p := range h.pieces {
		switch {
		case p.seq <= h.sealed.Seq:
			all = append(all, found(checkFence, "%s is in etcd although the log is sealed up to %d", key, h.sealed.Seq))
		case p.seq > h.lastSeq() && p.created < h.leaderRev:
			all = append(all, found(checkFence, "%s has no entry and outlived the campaign of %s", key, h.leader))
		default:
			continue
		}
		h.bytes -= p.bytes
		delete(h.pieces, key)
	}
	return all
}

// lastSeq is the number of the last committed entry.
func (h *head) lastSeq() uint64 { return max(h.tail, h.sealed.Seq) }
