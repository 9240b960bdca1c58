package snapshot

import (
	"bufio"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/data/aof"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/leftout"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/text/advice"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
	"github.com/redoubtdb/redoubt/wal"
	"github.com/redoubtdb/redoubt/wal/level"
)

// ImportEpoch is the epoch of the one entry that an imported history is taken to
// begin with. Later epochs are above it.
const ImportEpoch = 1

// ImportOptions say what a new shard begins with.
type ImportOptions struct {
	Name  string // of the snapshot; see CheckName; "" is DefaultName
	Shard int
	Slots string // hash slots it owns, as in "0-16383"
	// Shards, if above 1, divides the data among the shards 0 to Shards-1 of a new sharded cluster, with the
	// slots of slot.Split. Shard and Slots are then ignored.
	Shards int
	// Files are RDB files, as redis-server or a snapshot has them, append-only files, or
	// folders of either, gzipped or not; see aof.Find. A key may be in one of them only.
	Files []string
	// From is another cluster to begin with, in place of files.
	From *Origin
	// FromShards are the logs of From if it is sharded and names no snapshot. The data is then as in CreateCut.
	FromShards *Cluster
	// Databases are how many the shard's nodes will have: a file with keys in others is refused,
	// since no node could load it; 0: keyspace.DefaultDatabases.
	Databases int
	// SkipUnsupported leaves out what Redoubt has no equivalent for, such as modules' values, and
	// lists it in Imported.Notes. Without it, that is an *rdb.UnsupportedError.
	SkipUnsupported bool
	// SkipUnsupportedIndexes is SkipUnsupported for search indexes only. It leaves out no key.
	SkipUnsupportedIndexes bool
	// AllowIncomplete accepts Files that are only some of a cluster's. Without it, that is ErrIncompleteSet.
	AllowIncomplete bool
	// TempDir is where the data is written before it is uploaded; "" is the system's.
	TempDir string
	// Alone says that no other process uses the cluster's objects, so that the files of an interrupted import
	// under the same name may be deleted.
	Alone bool
	// Progress is told how far it has come, a few times a second. May be nil.
	Progress func(Progress)
}

// Imported is a snapshot that holds the data of Redis's files.
type Imported struct {
	Manifest *Manifest `json:"manifest"`
	// Expired and Empty count keys that were left out: past their expiry, or
	// aggregates without elements, which old versions of Redis could leave behind.
	// Redis drops both when it loads a file.
	Expired int `json:"expired"`
	Empty   int `json:"empty"`
	// Requests counts what append-only files brought.
	Requests uint64 `json:"requests,omitempty"`
	// Notes say what of the files was not taken, and why.
	Notes []string `json:"notes,omitempty"`

	// snapshot is aof.Info.Snapshot of the last file. mixed is set once the files are not all of one snapshot.
	snapshot string
	mixed    bool
	// coverage is nil unless the keys must show that no file is missing.
	coverage *coverage
}

// Sealed is the pointer to initialise the shard with (etcdfence.Shard.Initialize):
// its log goes on behind the import.
func (i *Imported) Sealed(now time.Time) etcdfence.Sealed { return i.SealedOf(0, now) }

// SealedOf is Sealed for the n-th shard of the manifest.
func (i *Imported) SealedOf(n int, now time.Time) etcdfence.Sealed {
	p := i.Manifest.Shards[n].Position
	return etcdfence.Sealed{Seq: p.Seq, Epoch: p.Epoch, Chain: p.Chain, EpochBase: ImportEpoch, Time: now.UTC()}
}

// Level is the one that the shard's nodes must read (etcdfence.Shard.BeginLevel).
func (i *Imported) Level() int { return level.OfEngine(i.Manifest.Engine) }

// Import makes the snapshot that a new shard begins with from Redis's files: reads them,
// writes and checks a file as Create does, and publishes it. The shard must be
// initialised with Imported.Sealed next.
//
// With ImportOptions.Shards the snapshot has a file for each shard, and all are published at once.
//
// Keys pass through memory one at a time, and wait in temporary files, so an import needs no more memory than Create.
// The exception is the data of append-only files, whose commands run in memory.
//
// The data stands for the log's first entry, which is in no segment. So nothing can
// take the snapshot's place: were it damaged, nodes would miss entry 1 and stop, and
// not begin with an empty log. Make further snapshots as usual.
//
// Errors: ErrBadName, ErrNameTaken, ErrNotRestorable, ErrDataLeft, ErrIncompleteSet, etcdfence.ErrSharded, and those of
// aof.Find, aof.Load and rdb.Load, with the file's name; of an Origin, those of Create and Show.
func (r *Repo) Import(ctx context.Context, o ImportOptions) (*Imported, error) {
	created := r.now().UTC()
	if o.Name == "" {
		o.Name = DefaultName(created)
	}
	in := &Imported{Manifest: &Manifest{
		Format: ManifestFormat, Name: o.Name, Cluster: r.cluster, Engine: level.Engine(level.First),
		WrittenBy: "redoubt " + r.o.Version, CreatedAt: created,
	}}
	if err := r.importFiles(ctx, o, in); err != nil {
		if o.From != nil {
			return nil, fmt.Errorf("restore from cluster %s: %w", o.From.Repo.cluster, err)
		}
		return nil, fmt.Errorf("import %s: %w", strings.Join(o.Files, ", "), err)
	}
	return in, nil
}

func (r *Repo) importFiles(ctx context.Context, o ImportOptions, in *Imported) (err error) {
	if err := CheckName(o.Name); err != nil {
		return err
	}
	if len(o.Files) == 0 && o.From == nil {
		return errors.New("no files were specified")
	}
	targets, err := r.importTargets(ctx, o)
	if err != nil {
		return err
	}
	p := newMeter(o.Progress)
	dir, done, err := tempDir(o.TempDir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, done()) }()
	inputs, err := r.importInputs(ctx, o, dir, in, p)
	if err != nil {
		return err
	}
	p.expect(importSteps(inputs, targets))

	s := r.newSplitter(ctx, dir, len(targets), cmp.Or(o.Databases, keyspace.DefaultDatabases), in, p)
	defer s.close()
	for _, input := range inputs {
		if err := s.add(input); err != nil {
			return err
		}
	}
	if err := s.finish(); err != nil {
		return adviseOnFile(err)
	}
	if err := in.coverage.check(); err != nil {
		return err
	}
	for n, target := range targets {
		if err := r.storeImported(ctx, s.shard(n), target, dir, in, p); err != nil {
			return errors.Join(err, r.takeBack(ctx, in.Manifest))
		}
	}
	p.end()
	in.Manifest.VerifiedAt = r.now().UTC()
	return r.publish(ctx, in.Manifest)
}

// importTargets returns the shards to fill, after checking that they are new. Error: ErrDataLeft.
func (r *Repo) importTargets(ctx context.Context, o ImportOptions) ([]Source, error) {
	targets := []Source{{Shard: o.Shard, Slots: o.Slots}}
	if o.Shards > maxShard+1 {
		return nil, fmt.Errorf("a cluster has at most %d shards, not %d", maxShard+1, o.Shards)
	}
	if o.Shards > 1 {
		targets = nil
		for n, slots := range slot.Split(o.Shards) {
			targets = append(targets, Source{Shard: n, Slots: slots.String()})
		}
	}
	var files []string
	for _, t := range targets {
		left, err := r.DataLeft(ctx, t.Shard)
		if err != nil {
			return nil, err
		}
		if left != "" {
			return nil, fmt.Errorf("%w: %s", ErrDataLeft, left)
		}
		files = append(files, rdbKey(o.Name, t.Shard))
	}
	if o.Alone { // no manifest has these shards
		return targets, r.store.Delete(ctx, files...)
	}
	if len(targets) > 1 {
		return targets, r.refuseUnfinished(ctx, o.Name)
	}
	return targets, nil
}

// storeImported stores st as a shard's data after entry 1, and closes it.
func (r *Repo) storeImported(ctx context.Context, st *replay, target Source, dir string, in *Imported, p *meter) error {
	defer st.close()
	count := st.keys.Total()
	if count.DeliveryStreams > 0 { // no log says so for data from files
		st.level = max(st.level, level.StreamDelivery)
	}
	if count.Documents > 0 {
		st.level = max(st.level, level.JSON)
	}
	history := st.ks.Digest().Plus(st.keys.Digest()).String()
	if r.o.Keys.MasterKey() != "" {
		history = rand.Text() // the running checksum is to confirm no guess
		if err := r.o.Keys.Shard(target.Shard).Advance(ctx, 0); err != nil {
			return err
		}
	}
	first := wal.Position{}.Next(wal.KindEpochOpened, ImportEpoch, r.now().UnixMilli(), []byte("import "+history))
	st.pos, st.entryTime = first.Position(), first.Time
	file, err := r.newScratch(ctx, dir, target.Shard)
	if err != nil {
		return err
	}
	s, err := r.writeChecked(ctx, st, target, file, in.Manifest, p)
	if err != nil {
		return err
	}
	return r.storeFile(ctx, s, file, in.Manifest, p)
}

// input is a part of the data that loads by itself, without ownership.
type input struct {
	name string // for messages
	effort
	// load may hand keys to the sink while it reads. The others are in what it returns.
	load func(aof.Sink) (*replay, error)
}

// read loads the input, without the state of work that its cluster was doing.
func (i input) read(s *splitter) (*replay, error) {
	st, err := i.load(s)
	if err != nil {
		return nil, err
	}
	if im := st.ks.Import(); im != nil && !im.IsExport() {
		s.in.note("the data was captured during an import and may be incomplete; the new cluster does not resume that import")
	}
	st.ks.SetImport(nil)
	st.ks.SetRestore(nil) // its plan refers to another log
	st.ks.Replies().Reset(0)
	return st, nil
}

// note adds a note, unless it is there already.
func (i *Imported) note(text string) {
	if !slices.Contains(i.Notes, text) {
		i.Notes = append(i.Notes, text)
	}
}

// importInputs lists what the new cluster begins with.
func (r *Repo) importInputs(ctx context.Context, o ImportOptions, dir string, in *Imported, p *meter) ([]input, error) {
	limits := r.o.Keyspace
	// Only where keys are in the end counts, and the refusal can then say how many databases it takes.
	limits.Databases, limits.Grows = o.Databases, true
	if o.From != nil {
		b := builder{withLimits(o.From.Repo, limits), dir, p}
		if o.FromShards != nil {
			return o.From.cutInputs(ctx, *o.FromShards, b, in)
		}
		return o.From.inputs(ctx, o.Shard, b, in)
	}
	sources, err := aof.Find(o.Files)
	if err != nil {
		return nil, err
	}
	if !o.AllowIncomplete {
		listed, err := checkSources(sources)
		if err != nil {
			return nil, err
		}
		if !listed {
			in.coverage = new(coverage)
		}
	}
	inputs := make([]input, len(sources))
	for i, s := range sources {
		inputs[i] = input{name: s.Files[0], effort: effortOfFiles(s.Files, s.AppendOnly()), load: func(sink aof.Sink) (*replay, error) {
			// Without a manifest, a file's commands may be meant for the keys of another file. Merge refuses them.
			load := aof.LoadOptions{Merge: i > 0 && !s.Set, Table: table(), Server: new(aof.Server)}
			if !s.AppendOnly() {
				load.Sink = sink
			}
			if o.SkipUnsupported && s.AppendOnly() {
				load.LeftOut = new(leftout.List)
			} else if o.SkipUnsupported {
				skipped := spoolsIn(ctx, dir).New()
				defer skipped.Close()
				load.LeftOut = leftout.Bounded(skipped)
			}
			st := newReplay(limits)
			if err := r.importSource(ctx, s, st.ks, load, in, p); err != nil {
				return nil, adviseOnFile(err)
			}
			indexes := &load.Server.Indexes
			if err := indexes.Check(); err != nil && !o.SkipUnsupported && !o.SkipUnsupportedIndexes {
				st.close()
				return nil, fmt.Errorf("%w. Use %w to import all keys and the other indexes", err, advice.SkipUnsupportedIndexes)
			}
			for _, line := range append(indexes.Unsupported(), indexes.AddTo(st.ks.Indexes())...) {
				in.note("left out " + line)
			}
			for _, line := range load.LeftOut.Lines() {
				in.Notes = append(in.Notes, "left out "+line)
			}
			return st, dropOwnership(st.ks)
		}}
	}
	return inputs, nil
}

// adviseOnFile adds what to do about a file that is not read.
func adviseOnFile(err error) error {
	var lacking *rdb.UnsupportedError
	switch {
	case errors.As(err, &lacking):
		return fmt.Errorf("%w. Use %w to import the rest and list what is skipped", err, advice.SkipUnsupported)
	case errors.Is(err, rdb.ErrCorrupt):
		return fmt.Errorf("%w. The file is truncated or damaged: copy it again, or get a new one with `redis-cli --rdb dump.rdb`", err)
	case errors.Is(err, rdb.ErrNewerVersion):
		return fmt.Errorf("%w. Use a newer redoubt, or import append-only files that were written with `aof-use-rdb-preamble no`", err)
	}
	return err
}

// importSource loads the files of a source.
func (r *Repo) importSource(ctx context.Context, s aof.Source, ks *keyspace.Keyspace, o aof.LoadOptions, in *Imported, p *meter) error {
	for i, path := range s.Files {
		o.Last = i == len(s.Files)-1
		info, err := r.importFile(ctx, path, ks, o, p)
		if err == nil && info.Blank && !s.Set {
			err = fmt.Errorf("%w: the file is empty (0 bytes): copy it again, or specify the server's RDB file", aof.ErrIncomplete)
		}
		if err == nil && info.Base && !s.Set {
			err = fmt.Errorf("%w: it is the base file of a multi-part AOF, and later writes are in the other files. "+
				"Import the directory that holds them and their manifest. If only this file is left, create the manifest %[2]s.manifest with the line: file %[2]s seq 1 type b",
				aof.ErrIncomplete, filepath.Base(path))
		}
		if err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		in.mixed = in.mixed || info.Snapshot == "" || in.snapshot != "" && in.snapshot != info.Snapshot
		in.snapshot = info.Snapshot
		in.coverage.addFile(info)
		in.Empty += info.EmptyKeys
		in.Requests += info.Requests
		if info.Scripts > 0 {
			in.Notes = append(in.Notes, fmt.Sprintf("the cached scripts of %s (%d) were skipped: clients load them again, as after a restart of Redis 7", path, info.Scripts))
		}
		if info.Cut > 0 {
			in.Notes = append(in.Notes, fmt.Sprintf("%s ends in the middle of a command or transaction: its last %d bytes were ignored, as redis-server would do", path, info.Cut))
		}
	}
	if s.Left != "" {
		in.Notes = append(in.Notes, fmt.Sprintf("%s was not read: like redis-server, the import prefers the append-only files", s.Left))
	}
	return nil
}

func (r *Repo) importFile(ctx context.Context, path string, ks *keyspace.Keyspace, o aof.LoadOptions, p *meter) (*aof.Info, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close() // only read from
	fi, err := f.Stat()
	if err != nil {
		return nil, err
	}
	o.Size = fi.Size()
	p.phase(Progress{Phase: PhaseImport, TotalBytes: o.Size})
	if !fi.Mode().IsRegular() {
		o.Size = -1
	}
	stored := bufio.NewReader(watched{ctx: ctx, r: f, p: p})
	content := io.Reader(stored)
	if magic, _ := stored.Peek(len(keyring.FileMagic)); string(magic) == keyring.FileMagic {
		if content, err = r.o.Keys.OpenFile(ctx, stored); err != nil {
			return nil, fmt.Errorf("it is an encrypted Redoubt snapshot: %w", err)
		}
	}
	return aof.Load(content, ks, o)
}

// DataLeft names an object of the shard, or a snapshot that may have the shard, that object storage
// holds; "" when there is none, so that a first history may begin.
func (r *Repo) DataLeft(ctx context.Context, shard int) (string, error) {
	segments, err := r.shardLog(shard, nil).segments.List(ctx)
	if err != nil {
		return "", err
	}
	if len(segments) > 0 {
		return segments[len(segments)-1].Key, nil
	}
	all, err := r.listFor(ctx, shard)
	for _, s := range all {
		if s.Err != nil || s.Manifest.has(shard) {
			return "snapshot " + s.Name, nil
		}
	}
	return "", err
}
