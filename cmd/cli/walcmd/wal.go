package walcmd

import (
	"cmp"
	"context"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/s3segments"
)

// New returns `redoubt wal`.
func New() *cobra.Command {
	cmd := usage.Group("wal", "Inspect and verify the write-ahead log",
		`The write-ahead log records every change to a shard, in order. Its newest entries, the
log head, are in etcd. Older entries are sealed into segments, each of which is one
object in object storage.

`+exit.Help)
	cmd.AddCommand(newWALList(), newWALCat(), newWALVerify(), newWALRotateKey())
	return cmd
}

// Listing is what `redoubt wal ls` finds.
type Listing struct {
	Shard    int           `json:"shard"`
	Segments []segmentItem `json:"segments"`
	Head     headItem      `json:"head"`
}

type segmentItem struct {
	First   uint64    `json:"first"`
	Last    uint64    `json:"last"`
	Epoch   int64     `json:"epoch"` // of the primary that sealed it
	Bytes   int64     `json:"bytes"`
	Sealed  time.Time `json:"sealed"`
	Object  string    `json:"object"` // s3:// URL
	Note    string    `json:"note,omitempty"`
	Missing bool      `json:"missing,omitempty"` // no object: a hole in the log
}

type headItem struct {
	First   uint64 `json:"first"` // 0: the head is empty
	Last    uint64 `json:"last"`
	Entries int64  `json:"entries"`
	Bytes   int64  `json:"bytes"`
}

func newWALList() *cobra.Command {
	cmd := &cobra.Command{
		Use: "ls", Aliases: []string{"list"}, Short: "List the log's segments and head",
		Long: `Lists the segments in object storage and the log head in etcd, in log order, with the
range of entries in each. A gap between segments is listed as missing.

A segment is superseded when other segments contain all its entries. This happens when a
primary is deposed during an upload. "redoubt snapshot gc" deletes such segments.

` + exit.Help,
		Example: "  redoubt wal ls\n  redoubt wal ls --json | jq '.head.bytes'",
		Args:    usage.NoArgs,
	}
	asJSON := output.AddJSONFlag(cmd)
	t := target.AddFlags(cmd)
	cmd.RunE = target.Run(t, func(cmd *cobra.Command, s *target.Session, _ []string) error {
		s.NoteScope(cmd, target.OneShard)
		l, err := listWAL(cmd.Context(), s)
		if err != nil {
			return err
		}
		if *asJSON {
			return output.JSON(cmd.OutOrStdout(), l)
		}
		return l.print(cmd.OutOrStdout())
	})
	return cmd
}

func listWAL(ctx context.Context, s *target.Session) (*Listing, error) {
	st, err := s.State(ctx)
	if err != nil {
		return nil, err
	}
	bytes, err := s.Fence().HeadBytes(ctx)
	if err != nil {
		return nil, err
	}
	infos, err := s.Segments().List(ctx)
	if err != nil {
		return nil, err
	}
	l := &Listing{Shard: s.Shard, Segments: segmentItems(infos, st.Sealed.Seq), Head: headItem{Entries: st.HeadEntries, Bytes: bytes}}
	for i := range l.Segments {
		if !l.Segments[i].Missing {
			l.Segments[i].Object = s.Store.URL(l.Segments[i].Object)
		}
	}
	if st.HeadEntries > 0 {
		l.Head.First, l.Head.Last = st.Sealed.Seq+1, st.Tail
	}
	return l, nil
}

// segmentItems lists segments and the holes between the first of them and the
// sealed pointer, and says which are not needed to read that range.
func segmentItems(infos []s3segments.SegmentInfo, sealed uint64) []segmentItem {
	items := []segmentItem{}
	needed := map[string]bool{}
	next := sealed + 1
	for _, s := range infos {
		next = min(next, s.First)
	}
	for next <= sealed {
		end := s3segments.Extent(infos, next)
		if chain, err := s3segments.Chain(infos, next, min(end, sealed)); err == nil {
			for _, s := range chain {
				needed[s.Key] = true
			}
		}
		if end >= sealed {
			break
		}
		hole := segmentItem{First: end + 1, Last: sealed, Missing: true, Note: "missing"}
		for _, s := range infos {
			if s.First > end {
				hole.Last = min(hole.Last, s.First-1)
			}
		}
		items = append(items, hole)
		next = hole.Last + 1
	}
	for _, s := range infos {
		item := segmentItem{First: s.First, Last: s.Last, Epoch: s.Epoch, Bytes: s.Size, Sealed: s.LastModified, Object: s.Key}
		switch {
		case s.Last > sealed:
			item.Note = "not pointed to yet"
		case !needed[s.Key]:
			item.Note = "superseded"
		}
		items = append(items, item)
	}
	slices.SortStableFunc(items, func(a, b segmentItem) int {
		return cmp.Or(cmp.Compare(a.First, b.First), cmp.Compare(a.Last, b.Last))
	})
	return items
}

func (l *Listing) print(w io.Writer) error {
	rows := [][]string{{"FIRST", "LAST", "ENTRIES", "EPOCH", "SIZE", "SEALED", "WHERE"}}
	for _, s := range l.Segments {
		entries := strconv.FormatUint(s.Last-s.First+1, 10)
		if s.Missing {
			rows = append(rows, []string{formatSeq(s.First), formatSeq(s.Last), entries, "-", "-", "-", "MISSING"})
			continue
		}
		where := s.Object
		if s.Note != "" {
			where += " (" + s.Note + ")"
		}
		rows = append(rows, []string{formatSeq(s.First), formatSeq(s.Last), entries, strconv.FormatInt(s.Epoch, 10), output.Size(s.Bytes), output.Time(s.Sealed), where})
	}
	if h := l.Head; h.Entries > 0 {
		rows = append(rows, []string{formatSeq(h.First), formatSeq(h.Last), strconv.FormatInt(h.Entries, 10), "-", output.Size(h.Bytes), "-", "head, in etcd"})
	} else {
		rows = append(rows, []string{"-", "-", "0", "-", output.Size(h.Bytes), "-", "head, in etcd"})
	}
	return output.Table(w, rows)
}

func formatSeq(seq uint64) string { return strconv.FormatUint(seq, 10) }
