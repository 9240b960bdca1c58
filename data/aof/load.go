package aof

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/leftout"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/wal"
	"github.com/redoubtdb/redoubt/wal/level"
)

// LoadOptions say how to read a file.
type LoadOptions struct {
	Size int64 // of the file, in bytes; negative when it is not known
	// Merge adds to the keys that the keyspace holds. An RDB file may not have one of them,
	// and requests, which might work on them, are refused.
	Merge bool
	// Last lets the file end in the middle of a request or transaction, which is left out, as
	// redis-server does with the last file (aof-load-truncated).
	Last bool
	// Table has the commands.
	Table *command.Table
	// LeftOut is told of what Redoubt has no equivalent for, which is left out then. The files
	// of a Source share one. If it is nil, the first such thing is an *rdb.UnsupportedError.
	LeftOut *leftout.List
	// Server is shared by the files of a Source too. If it is nil, search indexes are left to LeftOut.
	Server *Server
	// Sink, unless nil, takes the keys of an RDB file in place of the keyspace. It must find duplicates itself.
	// Only with a Sink may LeftOut be leftout.Bounded.
	Sink Sink
}

// Sink keeps the keys of an RDB file out of memory.
type Sink interface {
	// Add takes a key, whose Ref is valid only during the call.
	Add(db int, ref keyspace.Ref) error
	// GiveBack moves all keys to the keyspace. The file has turned out to be the preamble of an append-only file,
	// whose commands need them. It is not called with LoadOptions.Merge.
	GiveBack(*keyspace.Keyspace) error
}

// Info tells what a file was.
type Info struct {
	Requests  uint64 // that were run
	EmptyKeys int    // see rdb.Info
	Scripts   int    // see rdb.Info
	// Blank: it has no bytes.
	Blank bool
	// Base: it is the RDB file that increments belong to.
	Base bool
	// Snapshot is the creation time of the Redoubt snapshot that the file belongs to, or "".
	Snapshot string
	// Clustered: see rdb.Info.
	Clustered bool
	// Cut is how many bytes at the end were left out.
	Cut int64
}

// Load reads a file into ks: an RDB file, an append-only file, or one that begins with the
// other, gzipped or not. After an error ks holds a part of it and must be dropped.
//
// Errors: ErrCorrupt, ErrUnsupported, those of rdb.Load, or what r returned.
func Load(r io.Reader, ks *keyspace.Keyspace, o LoadOptions) (*Info, error) {
	info := &Info{}
	q, err := begin(r, ks, o, info)
	if err != nil {
		return nil, err
	}
	p := newPlayer(ks, o, info)
	whole := q.offset // up to here, all is run
	for {
		args, err := q.next()
		switch {
		case errors.Is(err, io.EOF) && !p.queueing:
			return info, nil
		case (errors.Is(err, io.EOF) || errors.Is(err, errCut)) && o.Last:
			info.Cut = q.offset - whole
			return info, nil
		case errors.Is(err, io.EOF):
			return nil, fmt.Errorf("%w: it ends in the middle of a transaction, and is not the last file", ErrCorrupt)
		case errors.Is(err, errCut):
			return nil, fmt.Errorf("%w: it %w, and is not the last file", ErrCorrupt, err)
		case err != nil:
			return nil, err
		case o.Merge:
			return nil, fmt.Errorf("%w: the file contains commands, which could change data from the preceding files; import it alone, or only together with RDB files", ErrUnsupported)
		}
		if o.Sink != nil {
			if err := errors.Join(o.Sink.GiveBack(ks), o.LeftOut.Recall()); err != nil {
				return nil, err
			}
			o.Sink = nil
		}
		if err := p.run(args); err != nil {
			return nil, fmt.Errorf("%w (the command ends at offset %d)", err, q.offset)
		}
		if !p.queueing {
			whole = q.offset
		}
	}
}

// begin reads what comes before the requests.
func begin(r io.Reader, ks *keyspace.Keyspace, o LoadOptions, info *Info) (*requests, error) {
	in, packed, err := unpacked(r)
	if err != nil {
		return nil, err
	}
	if packed {
		o.Size = -1
	}
	head, err := in.Peek(headSize)
	if err == nil || errors.Is(err, io.EOF) {
		err = checkKind(head)
	}
	if err != nil {
		return nil, err
	}
	if info.Blank = len(head) == 0; !rdb.HasMagic(head) {
		return newRequests(in, 0), nil
	}
	preamble := rdb.LoadOptions{Size: o.Size, Merge: o.Merge, Skip: o.LeftOut.Add, Module: o.Server.readModule}
	if o.Sink != nil {
		preamble.Divert = o.Sink.Add
	}
	first, rest, offset, err := rdb.LoadPreamble(in, ks, preamble)
	if err != nil {
		return nil, err
	}
	info.EmptyKeys, info.Scripts, info.Base = first.EmptyKeys, first.Scripts, first.Aux["aof-base"] == "1"
	info.Clustered = first.Clustered
	if o.Server != nil {
		o.Server.valkey = first.Aux["valkey-ver"] != ""
	}
	if first.Aux["redoubt-position"] != "" {
		info.Snapshot = first.Aux["ctime"]
	}
	q := newRequests(rest, offset)
	switch behind, err := q.r.Peek(headSize); {
	case err != nil && !errors.Is(err, io.EOF):
		return nil, err
	case rdb.HasMagic(behind):
		return nil, otherKind("several concatenated RDB files; pass each as a separate file")
	case err != nil && isTrailer(behind, first.Aux["df-ver"] != ""):
		q.r.Reset(strings.NewReader(""))
	}
	return q, nil
}

// player runs the requests of one file.
type player struct {
	table  *command.Table
	ctx    command.Ctx
	out    resp.Writer
	unit   wal.Unit // effects, which nobody needs
	now    int64
	left   *leftout.List
	server *Server
	info   *Info

	queueing bool       // between MULTI and EXEC
	queue    [][][]byte // what is run at EXEC
}

func newPlayer(ks *keyspace.Keyspace, o LoadOptions, info *Info) *player {
	p := &player{table: o.Table, left: o.LeftOut, server: o.Server, info: info, now: time.Now().UnixMilli()}
	p.ctx = command.Ctx{KS: ks, Out: &p.out, Unit: &p.unit}
	return p
}

// run runs a request, or keeps it until its transaction is whole.
func (p *player) run(args [][]byte) error {
	switch name := strings.ToLower(string(args[0][:min(len(args[0]), 16)])); {
	case name == "exec":
		queue := p.queue
		p.queueing, p.queue = false, nil
		for _, args := range queue {
			if err := p.execute(args); err != nil {
				return err
			}
		}
	case name == "multi":
		p.queueing = true
	case p.queueing:
		p.queue = append(p.queue, copied(args))
	default:
		return p.execute(args)
	}
	return nil
}

func copied(args [][]byte) [][]byte {
	all := bytes.Join(args, nil)
	c := make([][]byte, len(args))
	for i, a := range args {
		c[i], all = all[:len(a):len(a)], all[len(a):]
	}
	return c
}

// rewrite is what to do about requests that are not data.
const rewrite = "run BGREWRITEAOF on redis-server and import again"

var others = map[string]string{
	"eval": "a script; " + rewrite, "evalsha": "a script; " + rewrite,
	"fcall": "a function; " + rewrite, "fcall_ro": "a function; " + rewrite,
}

// execute runs what there is an equivalent for of a request.
func (p *player) execute(args [][]byte) error {
	if command.EqualFold(args[0], "SCRIPT") { // logged up to Redis 6.2, beside what the scripts did
		if len(args) > 1 && command.EqualFold(args[1], "LOAD") {
			p.info.Scripts++
		}
		return nil
	}
	if p.server != nil && p.server.Indexes.Apply(p.ctx.DB, args) {
		p.info.Requests++
		return nil
	}
	run, err := p.left.Filter(p.ctx.DB, args)
	if errors.Is(err, rdb.ErrUnsupported) {
		return fmt.Errorf("%w: %.64q: %w", ErrUnsupported, args[0], err)
	} else if err != nil {
		return fmt.Errorf("%w: %w", ErrCorrupt, err)
	}
	for _, args := range run {
		for _, args := range p.server.translate(args) {
			if err := p.call(args); err != nil {
				return err
			}
		}
	}
	return nil
}

func (p *player) call(args [][]byte) error {
	c := &p.ctx
	if strings.EqualFold(string(args[0]), "select") && len(args) == 2 {
		n, ok := resp.ParseInt(args[1])
		if !ok || n < 0 || n > math.MaxInt32 || !c.KS.Has(int(n)) {
			return fmt.Errorf("%w: the file uses database %s, this redoubt has databases 0 to %d", ErrUnsupported, args[1], c.KS.NumDBs()-1)
		}
		c.DB = int(n)
		return nil
	}
	name := string(args[0][:min(len(args[0]), 64)])
	if why, ok := others[strings.ToLower(name)]; ok {
		return fmt.Errorf("%w: %s is %s", ErrUnsupported, name, why)
	}
	if why := command.Lacks(args); why != "" {
		return fmt.Errorf("%w: %q cannot be replayed (%s); %s", ErrUnsupported, name, why, rewrite)
	}
	args = command.FromServer(args)
	cmd, err := p.table.Lookup(args)
	if cmd == nil {
		return fmt.Errorf("%w: %q is a module command or a command of a newer Redis; redoubt does not support it and cannot tell which keys it writes; %s", ErrUnsupported, name, rewrite)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrCorrupt, err)
	}
	c.Foreign, c.Now, c.Level = true, p.now, level.Newest
	c.Args, c.Cmd = args, cmd
	p.out.B = p.out.B[:0]
	cmd.Handler(c)
	if len(p.out.B) > 0 && p.out.B[0] == '-' {
		key := ""
		if len(args) > 1 {
			key = fmt.Sprintf(" of %.100q", args[1])
		}
		return fmt.Errorf("%w: %s%s in database %d failed with %s", ErrCorrupt, name, key, c.DB, bytes.TrimSpace(p.out.B[1:]))
	}
	p.unit.Reset()
	c.KS.Reclaim()
	p.info.Requests++
	return nil
}
