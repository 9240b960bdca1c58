package rdb

import (
	"encoding/binary"
	"fmt"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/mem/large"
	"github.com/redoubtdb/redoubt/internal/resp"
)

// What Dragonfly and KeyDB add to files that call themselves Redis's.
const (
	typeDragonflyJSON   = 30
	typeDragonflyHash   = 31
	typeDragonflySet    = 32
	typeDragonflyBloom  = 33
	typeDragonflyBloom2 = 34
	typeDragonflyLast   = 37
	typeKeyDBCron       = 64

	opDragonflyZstd  = 201
	opDragonflyLZ4   = 202
	opDragonflyFlags = 220
	opDragonflyChunk = 224

	// forksVersion is the newest version in which those numbers are taken to be theirs.
	forksVersion = 12
)

// errDragonflyFormat is for the files of Dragonfly's own format, which begin as RDB files do.
var errDragonflyFormat = fmt.Errorf("%w: it is part of a snapshot in Dragonfly's own format (.dfs); "+
	"run SAVE RDB on Dragonfly and import the RDB file", ErrUnsupported)

func (d *decoder) mayBeFork() bool { return !d.valkey && d.info.Version <= forksVersion }

// forkValue reads a value of a type that neither Redis nor Valkey has.
func (d *decoder) forkValue(typ byte) error {
	p := &passer{in: d.in}
	switch {
	case typ == typeDragonflyJSON:
		p.str()
		return d.leaveValue(p, "JSON values of Dragonfly")
	case typ == typeDragonflyHash:
		return d.dragonflyHash()
	case typ == typeDragonflySet:
		return d.dragonflySet()
	case typ == typeDragonflyBloom, typ == typeDragonflyBloom2:
		p.dragonflyBloom(typ)
		return d.leaveValue(p, "Bloom filters of Dragonfly")
	case typ > typeDragonflyBloom2 && typ <= typeDragonflyLast:
		return fmt.Errorf("%w: a Dragonfly count-min sketch, top-k list or cuckoo filter (type %d), "+
			"which redoubt cannot skip; delete the key on the source server and save again", ErrUnsupported, typ)
	case typ == typeKeyDBCron:
		p.str()                    // script
		p.bytes(16)                // start and interval
		p.times(p.length(), p.str) // keys
		p.times(p.length(), p.str) // arguments
		return d.leaveValue(p, "jobs of KEYDB.CRON")
	}
	return unsupportedType(typ)
}

func (p *passer) dragonflyBloom(typ byte) {
	p.length()
	p.bytes(16)
	p.lengths(3)
	p.times(p.length(), func() {
		p.length()
		if typ == typeDragonflyBloom {
			p.str()
			return
		}
		for left := p.length(); left > 0 && p.err == nil; {
			n := p.length()
			if n == 0 || n > left {
				p.unknown("filter chunk size", n)
			}
			p.bytes(n)
			left -= n
		}
	})
}

// dragonflyEpoch is when Dragonfly's times of members begin, in Unix seconds.
const dragonflyEpoch = 1675209600

// dragonflyTime reads when a member expires, in Unix milliseconds.
func (d *decoder) dragonflyTime() (at int64, expires bool, err error) {
	text, err := d.in.str(d.maxString)
	if err != nil {
		return 0, false, err
	}
	n, ok := resp.ParseInt(text)
	if !ok || n < -1 || n >= 1<<32 {
		return 0, false, fmt.Errorf("%w: %s is not a valid member expiry time", ErrCorrupt, quote(text))
	}
	return (dragonflyEpoch + n) * 1000, n >= 0, nil
}

func (d *decoder) dragonflyHash() error {
	n, err := d.in.count(3)
	if err != nil {
		return err
	}
	h := d.out.NewHash()
	var value []byte
	for range n {
		b, err := d.pair()
		if err != nil {
			return err
		}
		value = large.Append(value[:0], b)
		at, expires, err := d.dragonflyTime()
		if err != nil {
			return err
		}
		if !expires {
			at = keyspace.NoExpire
		}
		if !h.SetWithExpiry(d.field, value, at) {
			return fieldTwice(d.field)
		}
	}
	return d.put(h)
}

func (d *decoder) dragonflySet() error {
	n, err := d.in.count(2)
	if err != nil {
		return err
	}
	s := d.out.NewSet()
	for range n {
		member, err := d.in.str(d.maxString)
		if err == nil {
			err = addMember(s, member)
		}
		if err != nil {
			return err
		}
		_, expires, err := d.dragonflyTime()
		if expires {
			err = d.leaveOfNext(MemberExpiry)
		}
		if err != nil {
			return err
		}
	}
	return d.put(s)
}

// dragonflyFlags reads what Dragonfly knows of the next key.
func (d *decoder) dragonflyFlags() error {
	const memcached = 2 // four bytes of a client's own follow
	b, err := d.in.next(4)
	if err == nil && binary.LittleEndian.Uint32(b)&memcached != 0 {
		_, err = d.in.next(4)
	}
	if err != nil {
		return err
	}
	return d.leaveOfNext("Dragonfly's flags of keys (STICK, Memcached)")
}

// forkAux minds the aux fields that are more than remarks.
func (d *decoder) forkAux(name string) error {
	switch name {
	case "mvcc-tstamp": // KeyDB's, before every key
		d.interrupt()
	case "keydb-subexpire-when": // behind its key, once for each member
		if err := d.drain(); err != nil {
			return err
		}
		if d.runs != nil && d.runs.last != nil {
			d.key, d.runs.last, d.told = large.Append(d.key[:0], d.runs.last.d.key), nil, false
		}
		if !d.told {
			d.told = true
			return d.leaveOfKey(MemberExpiry, true)
		}
	case "slot-info": // Valkey's, in place of opSlotInfo
		d.info.Clustered = true
	case "shard-count":
		if d.info.Aux["df-ver"] != "" {
			return errDragonflyFormat
		}
	}
	return nil
}
