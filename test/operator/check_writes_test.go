package operator

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
)

const (
	ordersKey  = "orders" // the set in cluster shop to which the writers add
	archiveKey = "kept"   // the one write to cluster archive
)

// ledger writes through every machine, so that both sides of a split brain are noticed, and records the acknowledged writes.
type ledger struct {
	writers map[string]context.CancelFunc // by address
	running sync.WaitGroup
	last    atomic.Int64

	// A reported loss covers only the writes between these two.
	mirrored  time.Time // earlier writes were seen in the standby, so they are in the bucket
	lossUntil time.Time // when the reporting command began

	mu     sync.Mutex
	writes []write
}

type write struct {
	member string
	at     time.Time // of the acknowledgement
}

// writeThrough starts and stops writers so that each address has one.
func (l *ledger) writeThrough(addresses []string, password string) {
	next := map[string]context.CancelFunc{}
	for _, address := range addresses {
		if next[address] = l.writers[address]; next[address] == nil {
			ctx, cancel := context.WithCancel(context.Background())
			next[address] = cancel
			l.running.Go(func() { l.write(ctx, address, password) })
		}
		delete(l.writers, address)
	}
	for _, cancel := range l.writers {
		cancel()
	}
	l.writers = next
}

func (l *ledger) stop() {
	l.writeThrough(nil, "")
	l.running.Wait()
}

func (l *ledger) write(ctx context.Context, address, password string) {
	// A writer outlives rotations of the CA. The checks' clients verify certificates.
	client := redis.NewClient(&redis.Options{
		Addr: address, Username: "shop", Password: password, TLSConfig: &tls.Config{InsecureSkipVerify: true}, MaxRetries: -1,
	})
	defer client.Close()
	for ctx.Err() == nil {
		member, pause := strconv.FormatInt(l.last.Add(1), 10), 500*time.Millisecond
		if client.SAdd(ctx, ordersKey, member).Err() == nil {
			l.mu.Lock()
			l.writes, pause = append(l.writes, write{member, time.Now()}), 100*time.Millisecond
			l.mu.Unlock()
		}
		time.Sleep(pause)
	}
}

func (l *ledger) acknowledged() []write {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.writes)
}

// forget drops writes whose loss was reported.
func (l *ledger) forget(members []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.writes = slices.DeleteFunc(l.writes, func(w write) bool { return slices.Contains(members, w.member) })
}

var (
	lossPermission = regexp.MustCompile(`--force|--allow-data-loss`)
	lossReport     = regexp.MustCompile(`Acknowledged writes (were|may have been) lost: .*shop`)
)

// noteReport records that a command had permission to lose writes, and reported a loss.
func (l *ledger) noteReport(line, out string, began time.Time) {
	if lossPermission.MatchString(line) && lossReport.MatchString(out) {
		l.lossUntil = began
	}
}

// aimWriters points the writers at all machines of the regions.
func (w *world) aimWriters(regions ...*region) {
	var addresses []string
	for _, r := range regions {
		w.await(healthCheck, "shop has a port in "+r.name, func(ctx context.Context) error {
			status, err := r.status(ctx, "shop")
			if err != nil {
				return err
			}
			for _, m := range r.machines {
				addresses = append(addresses, fmt.Sprint(m.Host.Address, ":", status.PrimaryPort))
			}
			return nil
		})
	}
	w.ledger.writeThrough(addresses, w.password)
}

// awaitWrites waits until n more writes are acknowledged.
func (w *world) awaitWrites(n int) {
	want := len(w.ledger.acknowledged()) + n
	w.await(healthCheck, "shop accepts writes", func(context.Context) error {
		if len(w.ledger.acknowledged()) < want {
			return errors.New("too few were acknowledged")
		}
		return nil
	})
}

// missing returns those of the writes that a cluster lacks.
func (w *world) missing(r *region, name string, writes []write) []write {
	members, err := w.send(r, name, "SMEMBERS", ordersKey).StringSlice()
	w.must(err)
	slices.Sort(members)
	return slices.DeleteFunc(slices.Clone(writes), func(w write) bool {
		_, found := slices.BinarySearch(members, w.member)
		return found
	})
}

func describe(writes []write) string {
	first, last := writes[0], writes[len(writes)-1]
	return fmt.Sprintf("%d writes, from %s at %s to %s at %s", len(writes),
		first.member, first.at.UTC().Format(time.StampMilli), last.member, last.at.UTC().Format(time.StampMilli))
}

func (w *world) checkWrites(primary *region) {
	var reported []string
	var lost []write
	for _, m := range w.missing(primary, "shop", w.ledger.acknowledged()) {
		if m.at.After(w.ledger.mirrored) && m.at.Before(w.ledger.lossUntil) {
			reported = append(reported, m.member)
		} else {
			lost = append(lost, m)
		}
	}
	if len(lost) > 0 {
		w.violate(writesCheck, "shop in %s lacks %s", primary.name, describe(lost))
	}
	w.journal.Printf("all writes are present, except for %d whose loss was reported", len(reported))
	w.ledger.forget(reported)
	w.ledger.lossUntil = time.Time{}
	w.checkKey("archive", archiveKey)
}

// checkKey requires a key in a cluster of the east.
func (w *world) checkKey(name, key string) {
	if w.send(w.east, name, "EXISTS", key).Val() != int64(1) {
		w.violate(writesCheck, "%s lacks the key %s", name, key)
	}
}

// checkStandby waits until the standby has every write so far.
func (w *world) checkStandby(standby *region) {
	now, writes := time.Now(), w.ledger.acknowledged()
	w.await(healthCheck, "the standby has caught up", func(context.Context) error {
		if behind := w.missing(standby, "shop", writes); len(behind) > 0 {
			return fmt.Errorf("%s lacks %s", standby.name, describe(behind))
		}
		return nil
	})
	w.ledger.mirrored = now
}
