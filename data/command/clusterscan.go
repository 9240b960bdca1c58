package command

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/internal/slot"
)

// anySlot stands for a scan that is not limited to one slot.
const anySlot = -1

// clusterCursor is a cursor of CLUSTERSCAN. As in Valkey, its text is "<fingerprint>-{<hash tag>}-<number>", so
// clients and nodes route it like a key of its slot.
type clusterCursor struct {
	slot int    // the first unfinished one
	rest uint64 // see keyspace.SplitSlotCursor
}

func fingerprintOf(seed *keyspace.HashSeed) string { return strconv.FormatUint(seed.Fingerprint(), 36) }

func (cc clusterCursor) format(seed *keyspace.HashSeed) string {
	fingerprint := "0" // the start of a slot is the same with every seed
	if cc.rest != 0 {
		fingerprint = fingerprintOf(seed)
	}
	return fmt.Sprintf("%s-{%s}-%d", fingerprint, slotTags()[cc.slot], cc.rest)
}

// parseClusterCursor returns the start of the slot for a cursor of another seed.
func parseClusterCursor(text []byte, seed *keyspace.HashSeed) (cc clusterCursor, ok bool) {
	parts := strings.SplitN(string(text), "-", 3)
	if len(parts) != 3 {
		return cc, false
	}
	rest, err := strconv.ParseUint(strings.TrimPrefix(parts[2], "+"), 10, 64)
	if parts[0] == fingerprintOf(seed) {
		cc.rest = rest
	}
	cc.slot = slot.Of([]byte(parts[1]))
	return cc, err == nil && cc.slot == slot.Of(text) // or the request was routed by another slot
}

// slotTags has the first of the shortest alphanumeric hash tags of each slot.
var slotTags = sync.OnceValue(func() *[slot.Count]string {
	const digits = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
	tags := new([slot.Count]string)
	var tag []byte
	for n, missing := 1, slot.Count; missing > 0; n++ {
		tag = tag[:0]
		for rest := n; rest > 0; rest = (rest - 1) / len(digits) {
			tag = append(tag, digits[(rest-1)%len(digits)])
		}
		slices.Reverse(tag)
		if at := slot.Of(tag); tags[at] == "" {
			tags[at] = string(tag)
			missing--
		}
	}
	return tags
})

// clusterScanOptions are the options of CLUSTERSCAN.
type clusterScanOptions struct {
	scanOptions
	slot int
}

// parseOwn reads an option that SCAN lacks or validates differently.
func (so *clusterScanOptions) parseOwn(c *Ctx, o *Options) (ok bool) {
	switch {
	case o.Is("SLOT") && o.Value():
		if so.slot != anySlot {
			c.Error("ERR SLOT option can only be specified once")
			return false
		}
		n, ok := resp.ParseInt(c.Args[o.Pos])
		if ok && n >= 0 && n < slot.Count {
			so.slot = int(n)
			return true
		}
		c.Error("ERR Invalid or out of range slot")
	case o.Is("TYPE") && o.Value():
		if so.typ = c.Args[o.Pos]; isTypeName(so.typ) {
			return true
		}
		c.Out.Errorf("ERR unknown type name '%.128s'", so.typ)
	case o.Is("NOSCORES"):
		c.Error("ERR NOSCORES option can only be used in ZSCAN")
	default:
		c.SyntaxError()
	}
	return false
}

func isTypeName(name []byte) bool {
	return slices.ContainsFunc([]keyspace.Type{
		keyspace.TypeString, keyspace.TypeList, keyspace.TypeSet, keyspace.TypeZSet, keyspace.TypeHash, keyspace.TypeStream, keyspace.TypeJSON,
	}, func(t keyspace.Type) bool { return EqualFold(name, t.String()) })
}

// slots are those in which a key can match. If there are none, First exceeds Last.
func (so *clusterScanOptions) slots() slot.Range {
	r := slot.Range{Last: slot.Count - 1}
	if so.slot != anySlot {
		r = slot.Range{First: so.slot, Last: so.slot}
	}
	if at, confined := patternSlot(so.patternText); so.pattern != nil && confined {
		r = slot.Range{First: max(r.First, at), Last: min(r.Last, at)}
	}
	return r
}

// ClusterScan runs CLUSTERSCAN, which visits the cluster's keys in the order of their slots. The request
// must have been routed by its cursor. lastServed returns the end of the run of slots that the node serves from a slot on.
func ClusterScan(c *Ctx, lastServed func(from int) int) {
	so := clusterScanOptions{slot: anySlot}
	if !so.parse(c, 2, so.parseOwn) {
		return
	}
	seed, starting := c.KS.Config().HashSeed, string(c.Args[1]) == "0"
	at, ok := parseClusterCursor(c.Args[1], seed)
	switch {
	case starting:
	case !ok:
		c.Error("ERR Invalid cursor")
		return
	case so.slot != anySlot && so.slot != at.slot:
		c.Error("ERR Cursor slot mismatch with SLOT argument")
		return
	}
	page, wanted := keyPage{array: c.beginScan(), options: &so.scanOptions}, so.slots()
	switch {
	case starting || at.slot < wanted.First:
		at = clusterCursor{slot: wanted.First}
	case at.slot <= wanted.Last:
		here := slot.Range{First: at.slot, Last: min(wanted.Last, lastServed(at.slot))}
		next := c.db().ScanSlots(here, keyspace.JoinSlotCursor(at.slot, at.rest), so.count, page.visit)
		if at.slot, at.rest = keyspace.SplitSlotCursor(next); next == 0 {
			at.slot = here.Last + 1
		}
	}
	if at.slot > wanted.Last {
		page.endWithCursor("0")
	} else {
		page.endWithCursor(at.format(seed))
	}
	page.deleteExpired()
}
