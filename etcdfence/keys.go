package etcdfence

import (
	"fmt"
	"strconv"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
	"github.com/redoubtdb/redoubt/wal"
)

const seqDigits = 20 // of etcdkeys.EntryName

// folders are the prefixes, each with its slash, of the keys that all shards of a cluster share.
type folders struct {
	nodes, observers, relays, users, parameters string
	shards, primaries, placement, pauses        string
	peers, directory                            string
	issuerKeys, keyRequests                     string
	topology                                    string // a single key
}

func newFolders(cluster string) folders {
	base := etcdkeys.Cluster(cluster)
	return folders{
		nodes:      base + etcdkeys.Nodes,
		peers:      base + etcdkeys.Peers,
		directory:  base + etcdkeys.Directory,
		observers:  base + etcdkeys.Observers,
		relays:     base + etcdkeys.Relays,
		users:      base + etcdkeys.Users,
		parameters: base + etcdkeys.Parameters,
		shards:     base + etcdkeys.Shards,
		primaries:  base + etcdkeys.Primaries,
		placement:  base + etcdkeys.Placement,
		pauses:     base + etcdkeys.Pauses,
		topology:   base + etcdkeys.Topology,

		issuerKeys:  base + etcdkeys.IssuerKeys,
		keyRequests: base + etcdkeys.KeyRequests,
	}
}

// keys are the etcd keys of one shard; see package etcdkeys.
type keys struct {
	shard     string // prefix, with its slash
	leader    string
	primary   string // the leader key's mirror, see Primary
	sealed    string
	owner     string
	handover  string
	renewed   string
	log       string // prefix, with its slash
	logEnd    string // first key past the log
	pieces    string // prefix, with its slash
	piecesEnd string // first key past the pieces
}

func newKeys(cluster string, shard int) keys {
	p := etcdkeys.Shard(cluster, shard)
	return keys{
		shard:     p,
		leader:    p + etcdkeys.ShardLeader,
		primary:   newFolders(cluster).primaries + fmt.Sprintf("%04d", shard),
		sealed:    p + etcdkeys.ShardSealed,
		owner:     p + etcdkeys.ShardOwner,
		handover:  p + etcdkeys.ShardHandover,
		renewed:   p + etcdkeys.ShardRenewed,
		log:       p + etcdkeys.ShardLog,
		logEnd:    clientv3.GetPrefixRangeEnd(p + etcdkeys.ShardLog),
		pieces:    p + etcdkeys.ShardPieces,
		piecesEnd: clientv3.GetPrefixRangeEnd(p + etcdkeys.ShardPieces),
	}
}

func (k *keys) entry(seq uint64) string { return k.log + etcdkeys.EntryName(seq) }

// entryAfter is the end of a range whose last key is entry(seq).
func (k *keys) entryAfter(seq uint64) string {
	if seq+1 == 0 {
		return k.logEnd
	}
	return k.entry(seq + 1)
}

// entrySize is what an entry of valueBytes counts against the head's limit.
func (k *keys) entrySize(valueBytes int) int64 {
	return int64(len(k.log) + seqDigits + valueBytes)
}

// piece is the key of the i-th piece of entry seq, counted from 0.
func (k *keys) piece(seq uint64, i int) string { return k.pieces + etcdkeys.PieceName(seq, i) }

// piecesAfter separates the pieces of entries up to seq from those of later entries.
func (k *keys) piecesAfter(seq uint64) string {
	if seq+1 == 0 {
		return k.piecesEnd
	}
	return k.piece(seq+1, 0)
}

// storedSize is what the value of a log key counts against the head's limit, including
// the pieces that it refers to.
func (k *keys) storedSize(value []byte) int64 {
	size := k.entrySize(len(value))
	if p := wal.PiecesOf(value); p != nil {
		size += p.Size + int64(p.Count)*int64(len(k.piece(0, 0)))
	}
	return size
}

// seq reads a log key. ok is false for any other key.
func (k *keys) seq(key []byte) (seq uint64, ok bool) {
	digits, ok := strings.CutPrefix(string(key), k.log)
	if !ok || len(digits) != seqDigits {
		return 0, false
	}
	seq, err := strconv.ParseUint(digits, 10, 64)
	// ParseUint takes no sign, so only what %020d writes gets here.
	return seq, err == nil
}

// CheckName reports whether name can be part of a key: a cluster's name or a
// node's id. Letters, digits, '-', '_' and '.', at most 63 bytes.
func CheckName(name string) error {
	if name == "" || len(name) > 63 {
		return fmt.Errorf("name %q: must have 1 to 63 characters", name)
	}
	for _, r := range name {
		switch {
		case r >= 'a' && r <= 'z', r >= 'A' && r <= 'Z', r >= '0' && r <= '9', r == '-', r == '_', r == '.':
		default:
			return fmt.Errorf("name %q: %q is not a letter, digit, '-', '_' or '.'", name, r)
		}
	}
	return nil
}
