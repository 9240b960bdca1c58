package etcddisk

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot/rescue"
	"github.com/redoubtdb/redoubt/wal"
)

var sealedKey = regexp.MustCompile(`^(` + etcdkeys.Cluster(`([^/]+)`) + etcdkeys.Shards + `(\d{4,5})/)` + etcdkeys.ShardSealed + `$`)

// heads are the log heads by the prefix of their shard's keys.
type heads map[string]rescue.Head

// add continues the heads with a later state of etcd.
func (all heads) add(keys map[string][]byte, committed bool) error {
	for key := range keys {
		match := sealedKey.FindStringSubmatch(key)
		if match == nil || keys[match[1]+etcdkeys.ShardOwner] == nil {
			continue
		}
		prefix := match[1]
		h := all[prefix]
		h.Cluster = match[2]
		h.Shard, _ = strconv.Atoi(match[3]) // they are digits
		if err := extend(&h, keys, prefix); err != nil {
			return fmt.Errorf("%s: %w", prefix, err)
		}
		if committed {
			h.Committed = h.End
		}
		all[prefix] = h
	}
	return nil
}

func extend(h *rescue.Head, keys map[string][]byte, prefix string) error {
	o, err := s3segments.DecodeOwner(keys[prefix+etcdkeys.ShardOwner])
	if err != nil || h.Owner != "" && h.Owner != o.ID {
		return err
	}
	var sealed etcdfence.Sealed
	if err := json.Unmarshal(keys[prefix+etcdkeys.ShardSealed], &sealed); err != nil {
		return err
	}
	if h.Owner = o.ID; sealed.Seq > h.End.Seq {
		h.End = sealed.Position()
	}
	for {
		value := keys[prefix+etcdkeys.ShardLog+etcdkeys.EntryName(h.End.Seq+1)]
		if value == nil {
			return nil
		}
		e, err := wal.Decode(value)
		if err == nil && e.Pieces != nil {
			value = nil
			for i := range e.Pieces.Count {
				value = append(value, keys[prefix+etcdkeys.ShardPieces+etcdkeys.PieceName(e.Seq, i)]...)
			}
			_, err = wal.Join(e, value)
		}
		if err != nil {
			return err
		}
		if e.Seq != h.End.Seq+1 || e.Prev != h.End.Chain {
			return fmt.Errorf("%w: %v after %v", wal.ErrChain, e.Position(), h.End)
		}
		h.Entries, h.End = append(h.Entries, value), e.Position()
	}
}

func (all heads) list() (list []rescue.Head) {
	for _, prefix := range slices.Sorted(maps.Keys(all)) {
		list = append(list, all[prefix])
	}
	return list
}
