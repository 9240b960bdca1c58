package scriptset

import (
	"crypto/sha1"
	"encoding/hex"
	"hash/maphash"
)

// A program that formats values into its scripts fills a Set with hundreds of thousands of one-liners. So an entry takes
// 48 bytes and a bucket, a quarter of what a map and a container/list would.

type digest [sha1.Size]byte

func parseDigest(sha string) (d digest, ok bool) {
	if len(sha) != SHALen {
		return d, false
	}
	var text [SHALen]byte
	copy(text[:], sha)
	_, err := hex.Decode(d[:], text[:])
	return d, err == nil
}

func (d *digest) String() string { return hex.EncodeToString(d[:]) }

// index is the number of an entry. Entry 0 is no script: it ends a bucket's chain, and closes the ring of uses.
type index uint32

type entry struct {
	sum          digest
	newer, older index
	next         index // in its bucket, or among the free entries
	source       string
}

const pageEntries = 128

var seed = maphash.MakeSeed()

// table is a hash table whose entries form a ring in order of last use. The zero value is empty.
type table struct {
	pages   []*[pageEntries]entry
	buckets []index // a power of two
	last    index   // the highest in use so far
	free    index
	len     int
}

func (t *table) at(i index) *entry { return &t.pages[i/pageEntries][i%pageEntries] }

func (t *table) bucket(d *digest) *index {
	return &t.buckets[maphash.Bytes(seed, d[:])&uint64(len(t.buckets)-1)]
}

// find returns 0 if there is no such script.
func (t *table) find(sha string) index {
	d, ok := parseDigest(sha)
	if !ok || t.len == 0 {
		return 0
	}
	i := *t.bucket(&d)
	for i != 0 && t.at(i).sum != d {
		i = t.at(i).next
	}
	return i
}

// oldest returns 0 if the table is empty.
func (t *table) oldest() index {
	if t.len == 0 {
		return 0
	}
	return t.at(0).newer
}

// add adds a new script as the most recently used.
func (t *table) add(d digest, source string) {
	if t.len == len(t.buckets) {
		t.buckets = make([]index, max(2*t.len, pageEntries))
		for i := t.oldest(); i != 0; i = t.at(i).newer {
			t.chain(i)
		}
	}
	i := t.free
	if i != 0 {
		t.free = t.at(i).next
	} else {
		t.last++
		if i = t.last; int(i/pageEntries) == len(t.pages) {
			t.pages = append(t.pages, new([pageEntries]entry))
		}
	}
	*t.at(i) = entry{sum: d, source: source}
	t.chain(i)
	t.linkAfter(i, t.at(0).older)
	t.len++
}

func (t *table) remove(i index) {
	e := t.at(i)
	link := t.bucket(&e.sum)
	for *link != i {
		link = &t.at(*link).next
	}
	*link = e.next
	t.unlink(i)
	*e, t.free = entry{next: t.free}, i
	t.len--
}

func (t *table) makeNewest(i index) {
	t.unlink(i)
	t.linkAfter(i, t.at(0).older)
}

func (t *table) makeOldest(i index) {
	t.unlink(i)
	t.linkAfter(i, 0)
}

func (t *table) chain(i index) {
	e := t.at(i)
	b := t.bucket(&e.sum)
	e.next, *b = *b, i
}

func (t *table) linkAfter(i, older index) {
	e := t.at(i)
	e.older, e.newer = older, t.at(older).newer
	t.at(e.older).newer, t.at(e.newer).older = i, i
}

func (t *table) unlink(i index) {
	e := t.at(i)
	t.at(e.older).newer, t.at(e.newer).older = e.newer, e.older
}
