package rdb

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/mem/large"
)

// Versions of the format.
const (
	// Version is the one Save writes.
	Version = 10
	// MaxVersion is the newest one Load reads.
	MaxVersion = 15
	// metadataVersion is the first in which modules attach data to keys.
	metadataVersion = 13
	// activeVersion is the first that says when consumers of streams were active.
	activeVersion = 11
	// releasedVersion is the first in which streams have released entries.
	releasedVersion = 14
	// crcVersion is the first one that ends in a checksum.
	crcVersion = 5
)

// What a file begins with, before the digits of its version.
const (
	magic       = "REDIS"
	valkeyMagic = "VALKEY"
)

// valkeyVersion is the version that Valkey 9.0 began to count on from, with a magic of its
// own. Up to type 21 it is version 11; later numbers mean other things than in Redis.
const valkeyVersion = 80

// HasMagic reports whether b begins as an RDB file does.
func HasMagic(b []byte) bool {
	return bytes.HasPrefix(b, []byte(magic)) || bytes.HasPrefix(b, []byte(valkeyMagic))
}

// Records other than keys.
const (
	opSlotImport   = 0xf3 // Valkey's
	opKeyMetadata  = 0xf3 // Redis's
	opSlotInfo     = 0xf4
	opFunction     = 0xf5
	opFunctionOld  = 0xf6
	opModuleAux    = 0xf7
	opIdle         = 0xf8
	opFreq         = 0xf9
	opAux          = 0xfa
	opResizeDB     = 0xfb
	opExpireMillis = 0xfc
	opExpire       = 0xfd
	opSelectDB     = 0xfe
	opEOF          = 0xff
)

// DefaultMaxString is the longest string that Load accepts by default, in
// bytes: Redis's proto-max-bulk-len.
const DefaultMaxString = 512 << 20

// Aux fields longer than this are read over: they are of no use to Redoubt (old
// versions of Redis kept whole scripts there).
const maxAuxKept = 1024

// LoadOptions say how to read a file.
type LoadOptions struct {
	// Size is the number of bytes of the file, which bounds what its lengths may
	// claim, or negative when it is not known.
	Size int64
	// Merge adds the file's keys and libraries to those that the keyspace holds.
	Merge bool
	// MaxString is the longest key, element or packed value in bytes; 0 is
	// DefaultMaxString.
	MaxString int64
	// Each is called after each key, which it may take from the keyspace again. The file is
	// read by one goroutine then. May be nil.
	Each func()
	// Divert is given each key in place of the keyspace, and must not keep it. The file is read by one goroutine
	// then, one value at a time, so a key that is there twice goes unnoticed. May be nil.
	Divert func(db int, ref keyspace.Ref) error
	// Skip is told of what Redoubt has no equivalent for, which is left out then; an error of
	// it ends the reading. If it is nil, the first such thing is an *UnsupportedError.
	Skip func(Skipped) error
	// Module is offered the data that modules keep outside keys. Data that it does not take, and then must
	// not read, is left to Skip. May be nil.
	Module func(*ModuleData) (taken bool, _ error)
}

// Info tells what a file was.
type Info struct {
	Version int
	Aux     map[string]string
	// EmptyKeys counts values without elements, which old versions of Redis could
	// leave behind; they were dropped, as Redis drops them.
	EmptyKeys int
	// Scripts counts those of the script cache, which Redis saved up to 6.2. They are not kept.
	Scripts int
	// Clustered is set if the file has the sizes of slots, which Redis 7.4 and Valkey 8 write only in cluster mode.
	Clustered bool
}

// Load reads a whole file into ks, which must be empty unless LoadOptions.Merge says
// otherwise; after an error ks holds a part of the file and must be dropped. Keys
// past their expiry are loaded like any other.
//
// Errors: ErrCorrupt, ErrNewerVersion, ErrUnsupported, ErrTooLarge, ErrDuplicate, or what r
// returned. They say where in the file, and in which key.
func Load(r io.Reader, ks *keyspace.Keyspace, o LoadOptions) (*Info, error) {
	d, err := loadAll(r, ks, o)
	if err != nil {
		return nil, err
	}
	if err := d.nothingFollows(); err != nil {
		return nil, err
	}
	return &d.info, nil
}

func (d *decoder) nothingFollows() error {
	if d.in.size >= 0 && d.in.offset() != d.in.size {
		return fmt.Errorf("%w: %d bytes after its end", ErrCorrupt, d.in.size-d.in.offset())
	}
	return nil
}

// LoadPreamble is Load of what an append-only file may begin with. It returns what follows
// in the file, from offset on.
func LoadPreamble(r io.Reader, ks *keyspace.Keyspace, o LoadOptions) (info *Info, rest io.Reader, offset int64, err error) {
	d, err := loadAll(r, ks, o)
	if err != nil {
		return nil, nil, 0, err
	}
	return &d.info, d.in.rest(), d.in.offset(), nil
}

func loadAll(r io.Reader, ks *keyspace.Keyspace, o LoadOptions) (*decoder, error) {
	d := newDecoder(r, ks, o)
	return d, d.load()
}

func newDecoder(r io.Reader, ks *keyspace.Keyspace, o LoadOptions) *decoder {
	return decoderOf(newInput(r, max(o.Size, -1)), ks, o)
}

func decoderOf(in *input, ks *keyspace.Keyspace, o LoadOptions) *decoder {
	if o.MaxString <= 0 {
		o.MaxString = DefaultMaxString
	}
	return &decoder{
		in:        in,
		ks:        ks,
		db:        ks.DB(0),
		out:       ks.DB(0).NewBatch(),
		expire:    keyspace.NoExpire,
		maxString: uint64(o.MaxString),
		merge:     o.Merge,
		alone:     o.Each != nil || o.Divert != nil,
		partial:   o.Divert != nil,
		divert:    o.Divert,
		each:      o.Each,
		skip:      o.Skip,
		module:    o.Module,
		info:      Info{Aux: map[string]string{}},
	}
}

// load reads the whole file.
func (d *decoder) load() error {
	if err := d.header(); err != nil {
		return err
	}
	defer func() {
		if d.runs != nil {
			d.runs.stop()
		}
	}()
	err := d.records()
	if before := d.drain(); before != nil {
		return before
	}
	if err != nil {
		return err
	}
	for i := range d.ks.NumDBs() {
		d.ks.DB(i).Fit()
	}
	d.ks.Reclaim()
	return d.end()
}

// records reads up to the end of the data. Runs may be on their way after it.
func (d *decoder) records() error {
	for {
		if d.cut() {
			if d.runs.failed.Load() {
				return nil // drain tells
			}
			continue
		}
		op, err := d.in.byte()
		if err != nil || op == opEOF {
			return err
		}
		if err := d.record(op); err != nil {
			return err
		}
		if d.out.Len() > 0 {
			if err := take(d.out, d.merge); err != nil {
				return err
			}
			d.ks.Reclaim() // tables that grow leave buckets behind
			if d.each != nil {
				d.each()
			}
		}
	}
}

// drain waits for all runs.
func (d *decoder) drain() error {
	if d.runs == nil {
		return nil
	}
	err := d.runs.drain()
	d.info.EmptyKeys += d.runs.empty
	d.runs.empty = 0
	return err
}

// take moves a batch into its database.
func take(b *keyspace.Batch, merge bool) error {
	db := b.DB()
	key, found := db.Take(b, false)
	switch {
	case !found:
		return nil
	case merge:
		return fmt.Errorf("%w: the key already exists (key %s in database %d)", ErrDuplicate, quote(key), db.Index())
	}
	return fmt.Errorf("%w: the key is in the file twice (key %s in database %d)", ErrCorrupt, quote(key), db.Index())
}

// decoder is the state between two records: of a file, of a run or of a dump.
type decoder struct {
	in        *input
	ks        *keyspace.Keyspace
	db        *keyspace.DB
	out       *keyspace.Batch // where keys go to first
	runs      *runs           // nil before the first
	alone     bool            // no runs: all is read by one goroutine
	partial   bool            // ks does not get all keys, so no room is made for them
	each      func()          // LoadOptions.Each
	elements  *keyspace.Elements
	key       []byte
	field     []byte
	pairs     listpack    // of the hash that is being read
	digits    [2][24]byte // of its integers
	expire    int64       // of the next key
	used      byte        // opIdle or opFreq: the file tells of the next key's use, by idle or freq
	idle      int64       // seconds since it was used
	freq      uint8       // how often it is
	maxString uint64
	merge     bool
	active    []byte // of the next key, see auxActive
	delivery  []byte // of the next key, see auxDelivery
	info      Info

	valkey        bool                // numbers of types and records are Valkey's
	number        int                 // of the database
	scan          *ScanOptions        // who is given what is read, in place of ks
	skip          func(Skipped) error // LoadOptions.Skip
	parts         []string            // what is left out of the key that is being read
	told          bool                // that the last key's members expire
	interruptions int
	templates     map[uint64]hashTemplate
	module        func(*ModuleData) (bool, error) // LoadOptions.Module
	divert        func(int, keyspace.Ref) error   // LoadOptions.Divert
}

func (d *decoder) header() error {
	b, err := d.in.next(uint64(len(magic) + 4))
	if err != nil {
		return err
	}
	digits, valkey := bytes.CutPrefix(b, []byte(valkeyMagic))
	if !valkey {
		var redis bool
		if digits, redis = bytes.CutPrefix(b, []byte(magic)); !redis {
			return fmt.Errorf("%w: it does not begin with %q", ErrCorrupt, magic)
		}
	}
	for _, c := range digits {
		if c < '0' || c > '9' {
			return fmt.Errorf("%w: version %q is not a number", ErrCorrupt, digits)
		}
		d.info.Version = 10*d.info.Version + int(c-'0')
	}
	d.valkey = valkey
	switch v := d.info.Version; {
	case v < 1:
		return fmt.Errorf("%w: version %d", ErrCorrupt, v)
	case valkey && v > maxValkeyVersion:
		return fmt.Errorf("%w: the file has Valkey RDB version %d, this redoubt reads up to %d", ErrNewerVersion, v, maxValkeyVersion)
	case valkey:
		return nil
	case v > MaxVersion:
		return fmt.Errorf("%w: the file has version %d, this redoubt reads up to %d (Redis 8.10)", ErrNewerVersion, v, MaxVersion)
	}
	return nil
}

func (d *decoder) record(op byte) error {
	switch op {
	case opAux:
		return d.aux()
	case opSelectDB:
		return d.selectDB()
	case opResizeDB:
		return d.resizeDB()
	case opSlotInfo:
		d.info.Clustered = true
		return d.skipLengths(3)
	case opIdle:
		n, err := d.in.length()
		d.used, d.idle = op, int64(min(n, 1<<32))
		return err
	case opFreq:
		n, err := d.in.byte()
		d.used, d.freq = op, n
		return err
	case opExpire:
		b, err := d.in.next(4)
		if err == nil {
			d.expire = int64(int32(binary.LittleEndian.Uint32(b))) * 1000
		}
		return err
	case opExpireMillis:
		b, err := d.in.next(8)
		if err == nil {
			d.expire = int64(binary.LittleEndian.Uint64(b))
		}
		return err
	case opFunction, opFunctionOld:
		return d.library(op)
	case opHashTemplate:
		if d.hasTemplates() {
			return d.templateRecord()
		}
	case opModuleAux:
		return d.moduleAux()
	case opDragonflyFlags:
		if d.mayBeFork() {
			return d.dragonflyFlags()
		}
	case opDragonflyZstd, opDragonflyLZ4, opDragonflyChunk:
		if d.info.Aux["df-ver"] != "" {
			return errDragonflyFormat
		}
	case opSlotImport:
		if d.isKeyMetadata(op) {
			return d.keyMetadata()
		}
		return ErrSlotMigration
	}
	return d.keyAndValue(op)
}

// withinKey reports whether something has been read that belongs to the next key.
func (d *decoder) withinKey() bool {
	return d.expire != keyspace.NoExpire || d.used != 0 || d.active != nil || d.delivery != nil || d.parts != nil
}

func (d *decoder) isKeyMetadata(op byte) bool {
	return op == opKeyMetadata && !d.valkey && d.info.Version >= metadataVersion
}

// leastKey is the size in bytes of the smallest record of a key.
const leastKey = 3

// resizeDB makes room for the keys to come. There cannot be more than the file has room for.
func (d *decoder) resizeDB() error {
	keys, err := d.in.length()
	if err != nil {
		return err
	}
	expires, err := d.in.length()
	if err != nil || d.in.size < 0 || d.partial {
		return err
	}
	if err := d.drain(); err != nil {
		return err
	}
	most := uint64(max(d.in.size-d.in.offset(), 0)) / leastKey
	d.db.Expect(int(min(keys, most)), int(min(expires, most)))
	return nil
}

func (d *decoder) skipLengths(n int) error {
	for range n {
		if _, err := d.in.length(); err != nil {
			return err
		}
	}
	return nil
}

func (d *decoder) aux() error {
	b, err := d.in.str(d.maxString)
	if err != nil {
		return err
	}
	name := string(b[:min(len(b), maxAuxKept)])
	value, err := d.in.str(d.maxString)
	if err != nil {
		return err
	}
	if name == auxImport {
		im, err := keyspace.ParseImport(string(value))
		if err != nil {
			return fmt.Errorf("%w: %s: %w", ErrCorrupt, auxImport, err)
		}
		d.ks.SetImport(im)
		return nil
	}
	if name == auxOwnership {
		return d.ownership(value)
	}
	if name == auxReplyGeneration || name == auxReplies {
		return d.replies(name, value)
	}
	if d.shardState(name, value) {
		return nil
	}
	if name == auxActive {
		d.active = bytes.Clone(value)
		return nil
	}
	if name == auxDelivery {
		d.delivery = large.Append(d.delivery, value)
		return nil
	}
	if name == "lua" {
		d.info.Scripts++
	}
	if err := d.forkAux(name); err != nil || len(value) > maxAuxKept {
		return err
	}
	if len(d.info.Aux) < maxAuxKept {
		d.info.Aux[name] = string(value)
	}
	if d.scan != nil && d.scan.Aux != nil {
		return d.scan.Aux(name, string(value))
	}
	return nil
}

func (d *decoder) selectDB() error {
	n, err := d.in.length()
	if err != nil {
		return err
	}
	return d.useDB(n)
}

func (d *decoder) useDB(n uint64) error {
	d.number = int(n)
	if n <= math.MaxInt32 && d.scan != nil {
		return nil
	}
	if n > math.MaxInt32 || !d.ks.Has(int(n)) {
		return fmt.Errorf("%w: the file uses database %d, this redoubt has databases 0 to %d",
			ErrUnsupported, n, d.ks.NumDBs()-1)
	}
	d.db = d.ks.DB(int(n))
	d.out.For(d.db)
	return nil
}

// keyAndValue reads a key into d.out.
func (d *decoder) keyAndValue(typ byte) error {
	if err := d.drain(); err != nil {
		return err
	}
	key, err := d.in.str(d.maxString)
	if err != nil {
		return fmt.Errorf("read a key: %w", err)
	}
	d.key = large.Append(d.key[:0], key)
	if d.told = false; d.runs != nil {
		d.runs.last = nil
	}
	switch err := d.value(typ); {
	case errors.Is(err, errLeftOut):
	case errors.Is(err, errEmpty):
		d.info.EmptyKeys++
		if d.scan == nil && d.divert == nil {
			d.out.AddAbsent(d.key)
		}
	case err != nil:
		if errors.As(err, new(*UnsupportedError)) {
			return err // which names the key
		}
		return fmt.Errorf("%w (key %s in database %d)", err, quote(d.key), d.number)
	case d.scan != nil:
		if err := d.handOver(); err != nil {
			return err
		}
	case d.divert != nil:
		if err := d.divert(d.number, d.out.Last()); err != nil {
			return err
		}
		d.out.Clear()
	case d.used == opIdle:
		d.ks.SetIdleSeconds(d.out.Last(), d.idle)
	case d.used == opFreq:
		d.ks.SetFrequency(d.out.Last(), d.freq)
	}
	if cap(d.key) > scratchKeep {
		d.key = nil
	}
	d.expire, d.used = keyspace.NoExpire, 0
	return nil
}

// value reads the value of d.key into d.out.
func (d *decoder) value(typ byte) (err error) {
	switch read, ok := valueReaders[typ]; {
	case d.valkey && typ > lastValkeyType:
		err = d.valkeyValue(typ)
	case ok:
		err = read(d, typ)
	case d.hasTemplates() && typ >= typeTemplateInlinePacked && typ <= typeTemplate:
		err = d.templateHash(typ)
	case d.mayBeFork():
		err = d.forkValue(typ)
	default:
		err = unsupportedType(typ)
	}
	for _, what := range d.parts {
		if err == nil {
			err = d.leaveOfKey(what, true)
		}
	}
	d.parts = nil
	return err
}

// library reads a function library into the keyspace.
func (d *decoder) library(op byte) error {
	if err := d.drain(); err != nil {
		return err
	}
	name, code, err := readLibrary(d.in, op, d.maxString)
	if err != nil {
		return err
	}
	if d.scan != nil {
		if d.scan.Library == nil {
			return nil
		}
		return d.scan.Library(name, code)
	}
	if _, there := d.ks.Libraries().Get(name); there {
		if d.merge {
			return fmt.Errorf("%w: the function library %s already exists", ErrDuplicate, name)
		}
		return fmt.Errorf("%w: the function library %s is in the file twice", ErrCorrupt, name)
	}
	d.ks.Libraries().Put(name, code)
	return nil
}

// put adds the value read under d.key.
func (d *decoder) put(obj keyspace.Object) error {
	if obj.Len() == 0 {
		return errEmpty
	}
	d.out.AddObject(d.key, obj, d.expire)
	return nil
}

// QuoteKey shows a key as the errors of this package do.
func QuoteKey(key []byte) string { return quote(key) }

// quote shows a key in an error, shortened.
func quote(key []byte) string {
	const most = 100
	if len(key) > most {
		return fmt.Sprintf("%q... of %d bytes", key[:most], len(key))
	}
	return fmt.Sprintf("%q", key)
}

func (d *decoder) end() error {
	if d.info.Version >= crcVersion {
		d.in.sum()
		want := d.in.crc
		b, err := d.in.next(8)
		if err != nil {
			return err
		}
		if got := binary.LittleEndian.Uint64(b); got != 0 && got != want {
			return fmt.Errorf("%w: checksum mismatch: computed CRC %016x, stored %016x", ErrCorrupt, want, got)
		}
	}
	return nil
}

// errEmpty: the value read has no elements.
var errEmpty = errors.New("rdb: empty value")
