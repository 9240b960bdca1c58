package walcmd

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"time"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/describe"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/text/printable"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/snapshot/logread"
	"github.com/redoubtdb/redoubt/wal"
	"github.com/redoubtdb/redoubt/wal/level"
)

// followBacklog is how many entries --follow begins with.
const followBacklog = 10

// catOptions are the flags of `redoubt wal cat`.
type catOptions struct {
	from, to uint64
	last     uint64
	follow   bool
	json     bool
	origins  bool
	aside    string // read this and not the shard's log
}

func newWALCat() *cobra.Command {
	cmd := &cobra.Command{
		Use: "cat", Short: "Print log entries as Redis commands",
		Long: `Prints log entries in order, from segments and from the log head, and verifies that each
continues the previous one. The log records the effects of commands: SPOP appears as
SREM, EXPIRE as PEXPIREAT, and a script as the writes that it made.

Each entry starts with a line that gives its sequence number, its epoch and the time it
was written. Each command follows with its database in brackets and its arguments quoted
for redis-cli. Commands that ran atomically appear between MULTI and EXEC.

--aside reads the entries that "redoubt recover" set aside, from first to last.

--json prints one object per line. Arguments that are not valid UTF-8 appear as
{"base64": "..."}.

` + exit.Help,
		Example: `  redoubt wal cat --last 20
  redoubt wal cat --from 1200 --to 1300 | grep -w user:42
  redoubt wal cat --follow
  redoubt wal cat --json | jq -c 'select(.kind == "epoch-opened")'`,
		Args: usage.NoArgs,
	}
	var o catOptions
	f := cmd.Flags()
	f.Uint64Var(&o.from, "from", 0, "first entry to print (default: the oldest retained entry)")
	f.Uint64Var(&o.to, "to", 0, "last entry to print (default: the newest entry)")
	f.Uint64Var(&o.last, "last", 0, "print only this many entries from the end")
	f.BoolVarP(&o.follow, "follow", "f", false, "keep printing new entries, starting with the last 10")
	f.BoolVar(&o.json, "json", false, "print JSON, one entry per line")
	f.BoolVar(&o.origins, "origins", false, "show the client or cause of each change; --json always includes it")
	f.StringVar(&o.aside, "aside", "", "read the entries that a recovery set aside under this name, instead of the log")
	t := target.AddFlags(cmd)
	cmd.RunE = target.Run(t, func(cmd *cobra.Command, s *target.Session, _ []string) error {
		if o.last > 0 && o.from > 0 {
			return usage.Errorf(cmd, "--from and --last cannot be combined")
		}
		if o.to > 0 && o.from > o.to {
			return usage.Errorf(cmd, "--from %d is after --to %d", o.from, o.to)
		}
		if o.aside != "" && (o.last > 0 || o.follow) {
			return usage.Errorf(cmd, "--aside cannot be combined with --last or --follow")
		}
		s.NoteScope(cmd, target.OneShard)
		out := bufio.NewWriterSize(cmd.OutOrStdout(), 64<<10)
		err := catWAL(cmd.Context(), s, o, out)
		if o.follow {
			err = exit.IgnoreCanceled(cmd.Context(), err)
		}
		return errors.Join(err, out.Flush())
	})
	return cmd
}

// errReached ends the following of the log.
var errReached = errors.New("reached")

// inAside is where an entry was read from that is not in the log.
const inAside = "aside"

func catWAL(ctx context.Context, s *target.Session, o catOptions, out *bufio.Writer) error {
	keys := s.Keys.Shard(s.Shard).Reader()
	print := func(w io.Writer, stored *wal.Entry, in logread.Place) error {
		e, err := keys.Open(ctx, stored)
		switch {
		case err != nil:
			return err
		case o.json:
			return printEntryJSON(w, e, in)
		}
		return printEntry(w, e, in, o.origins)
	}
	if o.aside != "" {
		return s.Repo().ReadAside(ctx, o.aside, s.Shard, func(e *wal.Entry) error {
			if e.Seq < o.from || o.to > 0 && e.Seq > o.to {
				return nil
			}
			return print(out, e, inAside)
		})
	}
	st, err := s.State(ctx)
	if err != nil {
		return err
	}
	l := s.AdminShard().StoredLog()
	infos, err := l.Segments.List(ctx)
	if err != nil {
		return err
	}
	oldest := st.Sealed.Seq + 1
	for _, s := range infos {
		oldest = min(oldest, s.First)
	}
	from, to := o.window(oldest, st.Tail)
	pos, err := l.Position(ctx, from-1)
	if errors.Is(err, logread.ErrBeyond) {
		return fmt.Errorf("the log ends at entry %d: entry %d %w", st.Tail, from-1, admin.ErrNotFound)
	}
	if err != nil {
		return err
	}
	write := func(e *wal.Entry, in logread.Place) error { return print(out, e, in) }
	if pos, err = l.Read(ctx, pos, to, write); err != nil || !o.follow {
		return err
	}
	last := uint64(math.MaxUint64)
	if o.to > 0 {
		last = o.to
	}
	if pos.Seq >= last {
		return nil
	}
	ctx, cancel := s.WhileRunning(ctx)
	defer cancel()
	err = l.Follow(ctx, pos, func(e *wal.Entry, in logread.Place) error {
		if err := write(e, in); err != nil {
			return err
		}
		if e.Seq >= last {
			return errReached
		}
		return nil
	}, out.Flush)
	if errors.Is(err, errReached) {
		return nil
	}
	return err
}

// window is the first entry to print and the last one that is there already.
func (o *catOptions) window(oldest, tail uint64) (from, to uint64) {
	from, to = o.from, tail
	if o.to > 0 {
		to = min(o.to, tail)
	}
	last := o.last
	if o.follow && last == 0 && from == 0 {
		last = followBacklog
	}
	if last > 0 {
		from = to - min(last, to) + 1
		return max(from, oldest), to
	}
	if from == 0 {
		from = oldest
	}
	return from, to
}

// printEntry prints an entry for people.
func printEntry(w io.Writer, e *wal.Entry, in logread.Place, origins bool) error {
	head := fmt.Sprintf("# seq %d epoch %d %s in %s", e.Seq, e.Epoch, time.UnixMilli(e.Time).UTC().Format("2006-01-02T15:04:05.000Z"), in)
	if e.Kind == wal.KindEpochOpened {
		_, err := fmt.Fprintf(w, "%s: epoch opened by node %s\n", head, printable.Line(string(e.Payload)))
		return err
	}
	if e.Kind == wal.KindLogEnded {
		end, err := e.Ending()
		if err == nil {
			_, err = fmt.Fprintf(w, "%s: log ended for a switchover to region %s\n", head, printable.Line(end.Successor))
		}
		return err
	}
	if _, err := fmt.Fprintln(w, head); err != nil {
		return err
	}
	var last wal.Origin
	return wal.EachUnitBy(e.Payload, func(by wal.Origin, effects []wal.Effect) error {
		if origins && by != last {
			last = by
			if _, err := fmt.Fprintln(w, "# by", describe.Origin(by)); err != nil {
				return err
			}
		}
		return printUnit(w, effects)
	})
}

func printUnit(w io.Writer, effects []wal.Effect) error {
	if last := len(effects) - 1; last > 0 && command.IsRepliesEffect(effects[last].Args) {
		effects = effects[:last] // it would make every forwarded write look like a transaction
	}
	indent := ""
	if len(effects) > 1 {
		if _, err := fmt.Fprintln(w, "MULTI"); err != nil {
			return err
		}
		indent = "  "
	}
	for _, f := range effects {
		if _, err := fmt.Fprintf(w, "%s[%d] %s\n", indent, f.DB, output.FormatCommand(f.Args)); err != nil {
			return err
		}
	}
	if len(effects) > 1 {
		if _, err := fmt.Fprintln(w, "EXEC"); err != nil {
			return err
		}
	}
	return nil
}

// EntryJSON is an entry for scripts.
type EntryJSON struct {
	Seq   uint64         `json:"seq"`
	Epoch int64          `json:"epoch"`
	Time  time.Time      `json:"time"`
	Kind  string         `json:"kind"`
	Prev  string         `json:"prev"`
	Chain string         `json:"chain"`
	In    string         `json:"in"`
	Node  string         `json:"node,omitempty"`  // that opened the epoch
	Units [][]effectJSON `json:"units,omitempty"` // each was done in one step
	// Origins are those of the units, in entries that say.
	Origins []originJSON `json:"origins,omitempty"`
	// Successor is the region that an entry which ends the log names.
	Successor string `json:"successor,omitempty"`
}

type originJSON struct {
	Cause   string `json:"cause"`
	User    string `json:"user,omitempty"`
	Client  string `json:"client,omitempty"`
	Address string `json:"address,omitempty"`
}

type effectJSON struct {
	DB      int             `json:"db"`
	Args    []output.Binary `json:"args"`
	Expired bool            `json:"expired,omitempty"`
}

func printEntryJSON(w io.Writer, e *wal.Entry, in logread.Place) error {
	j := EntryJSON{
		Seq: e.Seq, Epoch: e.Epoch, Time: time.UnixMilli(e.Time).UTC(), Kind: e.Kind.String(),
		Prev: fmt.Sprintf("%016x", e.Prev), Chain: fmt.Sprintf("%016x", e.Chain), In: string(in),
	}
	if e.Kind == wal.KindEpochOpened {
		j.Node = string(e.Payload)
	} else if e.Kind == wal.KindLogEnded {
		end, err := e.Ending()
		if err != nil {
			return err
		}
		j.Successor = end.Successor
	} else if err := wal.EachUnitBy(e.Payload, func(by wal.Origin, effects []wal.Effect) error {
		if e.Level >= level.Encryption {
			j.Origins = append(j.Origins, originJSON{by.Cause.String(), by.User, by.Client, by.Address})
		}
		unit := make([]effectJSON, len(effects))
		for i, f := range effects {
			unit[i].DB, unit[i].Expired = f.DB, f.Expired
			for _, a := range f.Args {
				unit[i].Args = append(unit[i].Args, output.Binary(a))
			}
		}
		j.Units = append(j.Units, unit)
		return nil
	}); err != nil {
		return err
	}
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	return enc.Encode(j)
}
