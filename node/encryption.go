package node

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/internal/text/printable"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
	"github.com/redoubtdb/redoubt/wal"
)

const (
	// keysLookEvery is how often a primary looks whether all nodes hold a newer data key.
	keysLookEvery = 100 * time.Millisecond
	// keysRetry is the time between two tries at KMS or object storage.
	keysRetry = time.Second
	// keysKeepEvery is how often a primary makes sure that object storage and etcd have the newest data key,
	// unless the shard is idle.
	keysKeepEvery = time.Minute
)

// encryption is a node's data keys, and what it knows of their use.
type encryption struct {
	master *masterkey.Keys
	keys   *keyring.Keys
	ring   *keyring.Ring
	reader *keyring.Reader // of runRoles
	roster *roster
	// floor is keyring.State.Floor. An encrypted entry is either applied by this node, or was there when it loaded, and
	// its key with it: so no primary goes back to plain text, and none has to ask anybody to know.
	floor  atomic.Uint32
	failed trouble // why the newest data key is not held
}

// trouble is a reason that holds for a while; "": none.
type trouble struct{ text atomic.Value }

// set tells whether that is a new reason.
func (t *trouble) set(text string) bool { return t.text.Swap(text) != text && text != "" }

func (t *trouble) String() string {
	text, _ := t.text.Load().(string)
	return printable.Line(strings.ReplaceAll(text, "\n", "; ")) // joined errors have one line each
}

func errorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

func newEncryption(cfg *Config) (*encryption, error) {
	master, err := masterkey.OpenWithFormer(cfg.EncryptionKeys)
	if err != nil {
		return nil, err
	}
	keys := keyring.New(master, cfg.Store, cfg.Cluster)
	ring := keys.Shard(cfg.Shard)
	return &encryption{master: master, keys: keys, ring: ring, reader: ring.Reader(), roster: newRoster(cfg)}, nil
}

// used raises the floor. The roles call it, one at a time.
func (c *encryption) used(generation uint32) { c.floor.Store(max(c.floor.Load(), generation)) }

// loadKeys unwraps the shard's data keys. A shard that never had a primary gets its first, so that nothing of it is
// ever in plain text.
func (n *Node) loadKeys(ctx context.Context) error {
	c := n.encryption
	if c.ring.Held().Generation == 0 { // who holds one loads again without KMS
		if why := c.master.Unread(); why != "" {
			n.log.Warn("skipping a former master key, which is required only if data still needs it", "why", why)
		}
		if err := c.firstKeys(ctx, n.shard); err != nil {
			return err
		}
	}
	c.reader = c.ring.Reader()
	if c.ring.Held().Generation > 0 {
		c.used(1)
	}
	return nil
}

func (c *encryption) firstKeys(ctx context.Context, shard *etcdfence.Shard) error {
	st, err := shard.State(ctx)
	if err != nil {
		return err
	}
	record, err := shard.DataKey(ctx)
	if err != nil {
		return err
	}
	if err := c.ring.LearnOrNewer(ctx, record); err != nil {
		return err
	}
	if st.Tail == 0 && st.Sealed.Mode.Writes() && c.keys.MasterKey() != "" {
		return c.ring.Advance(ctx, 0)
	}
	return c.ring.Refresh(ctx)
}

// apply decrypts and applies an entry. For a data key that this node has missed it waits, and serves what it has.
func (n *Node) apply(ctx context.Context, stored *wal.Entry) error {
	c := n.encryption
	for {
		e, err := c.reader.Open(ctx, stored)
		if err == nil {
			c.used(c.reader.Generation())
			n.region.Applied(e)
			n.entrySizes.Note(e.Seq, len(e.Payload))
			return n.engine.Apply(e)
		}
		// Its memory may be all that is left of the data when a key is gone: a node that had one does not end for that.
		if errors.Is(err, wal.ErrCorrupt) || errors.Is(err, wal.ErrNewerFormat) || final(err) && c.ring.Held().Generation == 0 {
			return err
		}
		n.region.AwaitsKey(err)
		n.log.Warn("cannot read the log without its data key, retrying", "err", err)
		if err := pause(ctx, keysRetry); err != nil {
			return err
		}
	}
}

// watchKeys unwraps each new data key ahead of its use, until ctx ends. It calls changed after each attempt.
func (c *encryption) watchKeys(ctx context.Context, shard *etcdfence.Shard, log *slog.Logger, changed func()) error {
	g, ctx := errgroup.WithContext(ctx)
	records := make(chan []byte)
	g.Go(func() error {
		return shard.WatchDataKey(ctx, func(record []byte) {
			select {
			case records <- record:
			case <-ctx.Done():
			}
		})
	})
	var record []byte
	var again <-chan time.Time
	for {
		select {
		case record = <-records:
		case <-again:
		case <-ctx.Done():
			return g.Wait()
		}
		err := c.ring.Learn(ctx, record)
		if c.failed.set(errorText(err)) {
			log.Warn("cannot unwrap the shard's data key, retrying", "err", err)
		}
		if err != nil {
			again = time.After(keysRetry)
		}
		changed()
	}
}

// chooseKey lets a term encrypt with the newest data key that it may use. It asks nobody.
func (n *Node) chooseKey(p *leadership) keyring.Decision {
	c := n.encryption
	if c.keys.MasterKey() == "" {
		return keyring.Decision{}
	}
	d := keyring.Decision{Write: c.floor.Load()}
	if peers, known := c.roster.Peers(time.Now()); known {
		d = keyring.Decide(keyring.State{
			MasterKey: c.keys.MasterKey(), Held: c.ring.Held(), Floor: d.Write, Peers: peers,
		})
	}
	if d.Write > p.generation() {
		c.used(d.Write)
		p.encrypter.Store(c.ring.Encrypter(d.Write, p.term.Epoch()))
		n.log.Info("entries are encrypted", "data key", d.Write)
	}
	return d
}

// generation is that of the data key that the term encrypts with; 0: none.
func (p *leadership) generation() uint32 {
	if e := p.encrypter.Load(); e != nil {
		return e.Generation()
	}
	return 0
}

// manageKeys makes data keys and takes them into use, until the term ends.
func (n *Node) manageKeys(ctx context.Context, p *leadership) {
	if n.encryption.keys.MasterKey() == "" {
		return
	}
	var kept, askedForRemoved time.Time
	for ctx.Err() == nil {
		held := n.encryption.ring.Held().Generation
		d := n.chooseKey(p)
		if d.Waits != "" && time.Since(askedForRemoved) >= keysRetry {
			askedForRemoved = time.Now()
			// After a failure the nodes keep counting, which is safe, and d.Waits names them.
			_ = n.encryption.roster.forgetRemoved(ctx, n.shard)
			d = n.chooseKey(p)
		}
		var err, refused error
		if d.Advance {
			refused = n.region.mayWrapWith(ctx, n.encryption.keys.MasterKey())
		}
		if d.Advance && refused == nil {
			kept, err = time.Time{}, n.encryption.ring.Advance(ctx, held)
		}
		if err == nil && time.Since(kept) > keysKeepEvery && n.checkDue(kept) {
			if err = n.keepKeys(ctx); err == nil {
				kept = time.Now()
			}
		}
		if why := cmp.Or(errorText(err), errorText(refused), d.Waits); ctx.Err() == nil && p.keysWait.set(why) && (err != nil || d.Write == 0) {
			n.log.Warn("encryption has not started yet", "log encrypted", d.Write > 0, "why", why)
		}
		switch { // the loop checks ctx
		case err != nil || refused != nil:
			_ = pause(ctx, keysRetry)
		case d.Advance || d.Write < held || d.Write == 0:
			_ = pause(ctx, keysLookEvery)
		default:
			_ = n.engine.Activity.Sleep(ctx, keysLookEvery)
		}
	}
}

// keepKeys brings the newest data key to whichever of object storage and etcd lacks it.
func (n *Node) keepKeys(ctx context.Context) error {
	ring := n.encryption.ring
	err := errors.Join(ring.Keep(ctx), ring.Refresh(ctx))
	held := ring.Held()
	if held.Generation == 0 {
		return err
	}
	return errors.Join(err, n.shard.PublishDataKey(ctx, held.Generation, held.Encode()))
}

// describeEncryption is what the node tells others of its keys.
func (n *Node) describeEncryption() etcdfence.NodeEncryption {
	c := n.encryption
	e := etcdfence.NodeEncryption{MasterKey: c.keys.MasterKey(), Holds: c.ring.Held().Generation, Snapshots: n.cfg.EncryptSnapshots, Waits: c.failed.String()}
	if p := n.leading.Load(); p != nil {
		e.Writes, e.Waits = p.generation(), cmp.Or(e.Waits, p.keysWait.String())
	}
	return e
}

// infoEncryption tells in INFO which data key the log is under, as far as this node knows.
func infoEncryption(field infoField, n *Node) {
	field("encryption_data_key", int(n.encryption.floor.Load()))
	if waits := n.describeEncryption().Waits; waits != "" {
		field("encryption_waits", waits)
	}
}
