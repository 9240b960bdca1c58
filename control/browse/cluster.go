package browse

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/internal/resp/respreply"
	"github.com/redoubtdb/redoubt/internal/slot"
)

// shardsAtOnce is how many shards are searched for one page, and how many are asked for their key counts concurrently.
const shardsAtOnce = 16

// ErrMoved reports that a Cluster's slots are out of date, or that a slot is between two owners. A retry with the
// current slots can succeed.
var ErrMoved = errors.New("a slot is moving to another shard")

// Shard is a shard that has slots, or may have some.
type Shard struct {
	Number int
	Slots  slot.Set
	// Err says why the shard is unavailable. Its slots may then be unknown.
	Err error
}

// Cluster reads one database of a cluster with any number of shards.
type Cluster struct {
	Shards []Shard // in ascending order
	DB     int
	// Dial returns a connection to a shard's primary that is logged in. It is called concurrently.
	Dial func(ctx context.Context, shard int) (net.Conn, error)
}

// Read is Browser.Read on the shard that owns the key.
func (c Cluster) Read(ctx context.Context, key, cursor string) (v *Value, err error) {
	err = c.on(ctx, c.owner(key), func(b *Browser) (err error) {
		v, err = b.Read(key, cursor)
		return err
	})
	return v, err
}

// Search is Browser.Search on one shard after another. A cursor becomes stale when a slot moves, because the search
// could miss its keys. With several shards, only the first page lists the databases, and it counts the available shards.
func (c Cluster) Search(ctx context.Context, pattern, ofType, cursor string) (page *Keys, err error) {
	switch {
	case isName(pattern):
		page, _, err = c.search(ctx, c.owner(pattern), pattern, ofType, "")
	case len(c.Shards) == 1 && !strings.Contains(cursor, "-"):
		page, _, err = c.search(ctx, c.Shards[0], pattern, ofType, cursor)
	default:
		page, err = c.scan(ctx, pattern, ofType, cursor)
	}
	if err == nil && len(c.Shards) > 1 && cursor == "" {
		page.Databases, err = c.Databases(ctx)
	}
	return page, err
}

// search also returns roughly how many keys it has examined.
func (c Cluster) search(ctx context.Context, s Shard, pattern, ofType, cursor string) (page *Keys, scanned int, err error) {
	err = c.on(ctx, s, func(b *Browser) (err error) {
		page, err = b.Search(pattern, ofType, cursor)
		scanned = b.scanned
		return err
	})
	return page, scanned, err
}

func (c Cluster) scan(ctx context.Context, pattern, ofType, cursor string) (*Keys, error) {
	if err := c.checkCoverage(); err != nil {
		return nil, err
	}
	at, own, err := c.parseCursor(cursor)
	if err != nil {
		return nil, err
	}
	all, scanned := &Keys{Items: []Key{}, Databases: []Database{}}, 0
	for range shardsAtOnce {
		page, n, err := c.search(ctx, c.Shards[at], pattern, ofType, own)
		if err != nil {
			return nil, err
		}
		if all.Items, own, scanned = append(all.Items, page.Items...), page.Next, scanned+n; own == "" {
			at++
		}
		if at == len(c.Shards) || len(all.Items) >= pageItems/2 || scanned >= maxScanned {
			break
		}
	}
	if at < len(c.Shards) {
		all.Next = fmt.Sprintf("%s-%d-%s", c.fingerprint(), at, own)
	}
	slices.SortFunc(all.Items, func(a, b Key) int { return strings.Compare(a.Name.raw(), b.Name.raw()) })
	return all, nil
}

// parseCursor returns the index of a shard, and the cursor within it.
func (c Cluster) parseCursor(cursor string) (at int, own string, err error) {
	parts := strings.Split(cursor, "-")
	switch {
	case cursor == "":
		return 0, "", nil
	case len(parts) == 1 && strings.Contains(cursor, "."): // the cluster had one shard then
		return 0, "", ErrStale
	case len(parts) != 3:
		return 0, "", ErrCursor
	case parts[0] != c.fingerprint():
		return 0, "", ErrStale
	}
	if at, err = strconv.Atoi(parts[1]); err != nil || at >= len(c.Shards) {
		return 0, "", ErrCursor
	}
	return at, parts[2], nil
}

// fingerprint changes when a slot moves.
func (c Cluster) fingerprint() string {
	sum := crc32.NewIEEE()
	for _, s := range c.Shards {
		fmt.Fprintln(sum, s.Number, s.Slots)
	}
	return fmt.Sprintf("%08x", sum.Sum32())
}

func (c Cluster) checkCoverage() error {
	var owned slot.Set
	for _, s := range c.Shards {
		owned = owned.Union(s.Slots)
	}
	if owned.Len() < slot.Count {
		return c.noOwner()
	}
	return nil
}

// noOwner explains a slot without a known owner.
func (c Cluster) noOwner() error {
	var errs []error
	for _, s := range c.Shards {
		if s.Slots.Empty() {
			errs = append(errs, s.Err)
		}
	}
	return cmp.Or(append(errs, ErrMoved)...)
}

func (c Cluster) owner(key string) Shard {
	number := slot.Of([]byte(key))
	if i := slices.IndexFunc(c.Shards, func(s Shard) bool { return s.Slots.Has(number) }); i >= 0 {
		return c.Shards[i]
	}
	return Shard{Err: c.noOwner()}
}

// Databases sums the key counts of the available shards.
func (c Cluster) Databases(ctx context.Context) ([]Database, error) {
	each := make([][]Database, len(c.Shards))
	var counts errgroup.Group
	counts.SetLimit(shardsAtOnce)
	for i, s := range c.Shards {
		if s.Err == nil {
			counts.Go(func() error {
				return c.on(ctx, s, func(b *Browser) error {
					each[i] = b.databases
					return nil
				})
			})
		}
	}
	err := counts.Wait()
	keys, sums := map[int]int64{}, []Database{}
	for _, d := range slices.Concat(each...) {
		keys[d.DB] += d.Keys
	}
	for _, db := range slices.Sorted(maps.Keys(keys)) {
		sums = append(sums, Database{db, keys[db]})
	}
	return sums, err
}

// on calls read with a Browser of one shard.
func (c Cluster) on(ctx context.Context, s Shard, read func(*Browser) error) error {
	if s.Err != nil {
		return s.Err
	}
	nc, err := c.Dial(ctx, s.Number)
	if err != nil {
		return err
	}
	b, err := Open(ctx, nc, c.DB)
	if err != nil {
		return err
	}
	defer b.Close()
	err = read(b)
	if respreply.Code(err) == "MOVED" || respreply.SlotNotServed.In(err) {
		return ErrMoved
	}
	return err
}
