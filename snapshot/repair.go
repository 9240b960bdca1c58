package snapshot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	"github.com/redoubtdb/redoubt/s3segments"
)

// ErrSuperseded means that a repair and another snapshot were created at the same time. A new attempt can succeed.
var ErrSuperseded = errors.New("snapshot: a repair has replaced the data that a snapshot was built from")

const repairPrefix = "repair-"

func repairsOf(shard int) string { return fmt.Sprintf("%s%04d-", repairPrefix, shard) }

// Repair saves and publishes the versions of a shard whose memory and log disagree.
//
// A saved version is a file aside/repair/snapshots/<name>/<nnnn>.rdb with a manifest, which nothing reads or deletes.
// It is encrypted whenever the log is. A published version is a snapshot with Manifest.Supersedes.
type Repair struct {
	Repo   *Repo
	Source Source

	skippedFrom uint64 // see Manifest
}

// aside returns the repository of saved versions, and the manifest of a new one.
func (p *Repair) aside(label string) (*Repo, *Manifest) {
	r := *p.Repo
	r.store = r.store.Folder(asidePrefix + "repair")
	r.o.Encrypt = r.o.Keys.Shard(p.Source.Shard).Held().Generation > 0
	r.o.MayPublish = func(context.Context) error { return nil }
	return &r, r.newManifest(CreateOptions{Name: fmt.Sprintf("%s-%04d-%s", DefaultName(r.now()), p.Source.Shard, label)})
}

// SaveMemory sets a node's data aside, and returns its URL. It does not decode the file, because corrupt data is evidence too.
func (p *Repair) SaveMemory(ctx context.Context, node string, read func(context.Context, io.Writer) (Shard, error)) (string, error) {
	to, m := p.aside(node)
	m.FromNode = true
	meter := newMeter(nil)
	err := to.storeAll(ctx, m, "", 1, meter, func(_ int, dir string) error {
		file, err := to.newScratch(ctx, dir, p.Source.Shard)
		if err != nil {
			return err
		}
		s, err := readMemory(ctx, NodeOptions{Shard: p.Source, Read: read}, file, meter)
		if err != nil {
			return err
		}
		return to.storeFile(ctx, s, file, m, meter)
	})
	if err != nil {
		return "", err
	}
	return to.store.URL(m.Shards[0].RDB.Key), nil
}

// PublishMemory makes a node's data the shard's, and returns the snapshot's name. Errors: ErrSuperseded, those of CreateFromNode.
func (p *Repair) PublishMemory(ctx context.Context, read func(context.Context, io.Writer) (Shard, error)) (string, error) {
	m := p.superseding()
	m.FromNode = true
	if _, err := p.Repo.createFromNode(ctx, NodeOptions{Name: m.Name, Shard: p.Source, Read: read}, m); err != nil {
		return "", err
	}
	found, err := p.Repo.candidates(ctx, p.Source.Shard, math.MaxUint64)
	if len(found) > 0 && found[0].manifest.Name != m.Name {
		err = fmt.Errorf("%w: nodes would start from %s, not from %s", ErrSuperseded, found[0].manifest.Name, m.Name)
	}
	return m.Name, err
}

func (p *Repair) superseding() *Manifest {
	m := p.Repo.newManifest(CreateOptions{Name: repairsOf(p.Source.Shard) + DefaultName(p.Repo.now())})
	m.Supersedes, m.SkippedFrom = true, p.skippedFrom
	return m
}

// CheckLog builds storage's version, and discards it. That version is the newest snapshot and the whole log, without
// the effects that cannot be applied. skipped counts the entries that have such effects.
func (p *Repair) CheckLog(ctx context.Context) (skipped int, _ error) {
	return p.salvage(ctx, func(builder, *replay, int) error { return nil })
}

// SaveLog sets storage's version aside, and returns its URL. That is empty if corrupt or missing objects leave no version to save.
func (p *Repair) SaveLog(ctx context.Context) (url string, skipped int, err error) {
	built := false
	skipped, err = p.salvage(ctx, func(b builder, st *replay, _ int) error {
		built = true
		to, m := p.aside("log")
		err := p.store(ctx, to, b, st, m)
		if err == nil {
			url = to.store.URL(m.Shards[0].RDB.Key)
		}
		return err
	})
	if !built && !isUnreadable(err) && (errors.Is(err, ErrDamaged) || errors.Is(err, s3segments.ErrMissing) || s3segments.MissingOrDamaged(err)) {
		p.Repo.log.Error("object storage has no complete version of the data to save", "err", err)
		err = nil
	}
	return url, skipped, err
}

// PublishLog publishes storage's version if it skips any effect, so that nodes can load it. It returns the snapshot's name.
func (p *Repair) PublishLog(ctx context.Context) (name string, skipped int, err error) {
	skipped, err = p.salvage(ctx, func(b builder, st *replay, skipped int) error {
		if skipped == 0 {
			return nil
		}
		m := p.superseding()
		err := p.store(ctx, p.Repo, b, st, m)
		if err == nil {
			name = m.Name
		}
		return err
	})
	return name, skipped, err
}

// salvage builds and verifies storage's version for use.
func (p *Repair) salvage(ctx context.Context, use func(b builder, st *replay, skipped int) error) (skipped int, err error) {
	dir, done, err := tempDir("")
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, done()) }()
	b := builder{p.Repo, dir, newMeter(nil)}
	end, err := p.Repo.locate(ctx, p.Source, point{}, b.meter)
	if err != nil {
		return 0, err
	}
	const mostLogged = 100
	entries := map[uint64]bool{}
	st, err := b.load(ctx, order{Source: p.Source, target: end, skip: func(seq uint64, why error) {
		if !entries[seq] && len(entries) < mostLogged {
			p.Repo.log.Warn("leaving an effect out of the log's version", "seq", seq, "err", why)
		}
		entries[seq], p.skippedFrom = true, min(seq, cmp.Or(p.skippedFrom, seq))
	}})
	if err != nil {
		return 0, err
	}
	defer st.close()
	return len(entries), use(b, st, len(entries))
}

func (p *Repair) store(ctx context.Context, to *Repo, b builder, st *replay, m *Manifest) error {
	return to.storeAll(ctx, m, b.dir, 1, b.meter, func(_ int, dir string) error {
		file, err := to.newScratch(ctx, dir, p.Source.Shard)
		if err != nil {
			return err
		}
		s, err := to.writeChecked(ctx, st, p.Source, file, m, b.meter)
		if err != nil {
			return err
		}
		return to.storeFile(ctx, s, file, m, b.meter)
	})
}

// repairs lists the snapshots of a shard's repairs, with stand-ins.
func (r *Repo) repairs(ctx context.Context, shard int) ([]Summary, error) {
	all, err := r.listIn(ctx, prefix+repairsOf(shard), func(string) bool { return true })
	if err != nil {
		return nil, err
	}
	return r.withStandIns(ctx, all, shard)
}

// checkNotSuperseded refuses data up to entry upTo that was built from base, which may be nil, if a repair has since
// published a snapshot between the two. Error: ErrSuperseded.
func (r *Repo) checkNotSuperseded(ctx context.Context, shard int, base *candidate, upTo uint64) error {
	repairs, err := r.repairs(ctx, shard)
	for _, c := range partsOf(repairs, shard) {
		seq := c.shard.Position.Seq
		later := base == nil || seq > base.shard.Position.Seq || seq == base.shard.Position.Seq && c.manifest.AsOf().After(base.manifest.AsOf())
		if c.manifest.Supersedes && later && seq <= upTo {
			return fmt.Errorf("%w: %s; try again", ErrSuperseded, c.manifest.Name)
		}
	}
	return err
}

// A repair's snapshot stays for as long as the log continues from it. Without it, that log could be replayed on the
// rejected data, now or once later snapshots are gone. It keeps no log itself.

// checkNoRepairIsUndone refuses the removal of such a snapshot.
func (r *Repo) checkNoRepairIsUndone(ctx context.Context, name string) error {
	m, err := r.Show(ctx, name)
	if errors.Is(err, ErrNotFound) || errors.Is(err, ErrDamaged) || errors.Is(err, ErrNewerFormat) {
		return nil
	}
	if err != nil || !m.Supersedes {
		return err
	}
	c := candidate{m, &m.Shards[0]}
	begin, err := r.shardLog(c.shard.Shard, nil).begin(ctx)
	if err == nil && c.leadsInto(begin) {
		err = fmt.Errorf("snapshot %s is needed: removing it would undo a repair of shard %d. It can be removed once the log after entry %d has been cleaned up",
			name, c.shard.Shard, c.shard.Position.Seq)
	}
	return err
}

// keepsRepair reports whether a clean-up must keep a snapshot for that reason.
func (i *inventory) keepsRepair(m *Manifest) bool {
	return m.Supersedes && slices.ContainsFunc(i.shards, func(s shardInventory) bool {
		seq := m.Shards[0].Position.Seq
		return m.has(s.shard) && (s.sealed <= seq || s.retained != nil && s.retained.after <= seq ||
			slices.ContainsFunc(s.segments, func(seg s3segments.SegmentInfo) bool { return seg.First <= seq+1 }))
	})
}

// repairedAt reports whether a repair has replaced the data at exactly an entry, so that no replay need lead to it.
func repairedAt(all []candidate, seq uint64) bool {
	return slices.ContainsFunc(all, func(c candidate) bool { return c.manifest.Supersedes && c.shard.Position.Seq == seq })
}

// Unreplayable returns the entries to which a shard cannot be restored, because they lie between one that cannot be applied and its repair.
func Unreplayable(all []Summary, shard int) (gaps []s3segments.Range) {
	for _, c := range partsOf(all, shard) {
		if from := c.manifest.SkippedFrom; from > 0 && from < c.shard.Position.Seq {
			gaps = append(gaps, s3segments.Range{First: from, Last: c.shard.Position.Seq - 1})
		}
	}
	return gaps
}
