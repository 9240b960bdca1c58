package apitest

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/internal/sys/child"
	"github.com/redoubtdb/redoubt/jobs/changes"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
	"github.com/redoubtdb/redoubt/snapshot/logread"
	"github.com/redoubtdb/redoubt/wal"
)

// data is an api.Data in which clusters go back a day and have one change, and the bucket closed
// refuses.
type data struct{}

func (data) CheckMoment(_ context.Context, c *spec.Cluster) error {
	if at, _ := c.RestoreTime(time.Now()); time.Since(at) > 24*time.Hour {
		return spec.Problems{{Path: "restore_at", Message: "is too early"}}
	}
	return nil
}

func (data) CheckFiles(_ context.Context, uris []string) (refused, missing spec.Problems, err error) {
	if len(uris) > 0 && strings.HasPrefix(uris[0], "s3://closed/") {
		refused = spec.Problems{{Path: "snapshot_uris[0]", Message: "may not be read"}}
	}
	return refused, nil, nil
}

// CheckComplete refuses a single file of the bucket sharded.
func (data) CheckComplete(_ context.Context, uris []string) (refused spec.Problems, err error) {
	if len(uris) == 1 && strings.HasPrefix(uris[0], "s3://sharded/") {
		refused = spec.Problems{{Path: "snapshot_uris", Message: "the set of files is incomplete"}}
	}
	return refused, nil
}

// Changes lacks memory for some patterns: "large" and "crowded" at once, and "growing" after its change.
// "waiting" lacks it only from "now", which is after entry 7, and otherwise delivers the entry after its start.
func (data) Changes(ctx context.Context, _ string, _ []string, o changes.Options, deliver func(changes.Batch) error) error {
	tooLarge := &changes.TooLargeError{Size: 7 << 28, Limit: 1 << 30}
	switch {
	case o.Budget == nil:
		return errors.New("the stream has no memory budget")
	case slices.Contains(o.Match, "large"):
		return tooLarge
	case slices.Contains(o.Match, "crowded"):
		return changes.ErrBusy
	case slices.Contains(o.Match, "waiting") && o.From.String() == "now":
		return &changes.BusyError{Start: changes.Position{Entry: wal.Position{Seq: 7, Epoch: 1}}}
	case slices.Contains(o.Match, "waiting"):
		start, err := changes.ParsePosition(o.From.String())
		if err != nil {
			return err
		}
		return deliver(changes.Batch{Changes: []changes.Change{{Seq: start.Entry.Seq + 1}}})
	}
	if err := deliver(changes.Batch{Changes: []changes.Change{{Seq: 1}}}); err != nil || o.Once {
		return err
	}
	if slices.Contains(o.Match, "growing") {
		return tooLarge
	}
	<-ctx.Done()
	return ctx.Err()
}

// History has five changes for every key, in entries 1 to 5. Each sets it to 1,000 two-byte characters.
func (data) History(_ context.Context, _ string, _ []string, o changes.HistoryOptions, fn func(*changes.Change) error) (logread.Searched, error) {
	for seq := uint64(1); seq <= 5; seq++ {
		set := changes.Effect{Keys: []changes.Bytes{o.Key}, Command: []changes.Bytes{[]byte("SET"), o.Key, []byte(strings.Repeat("é", 1000))}}
		if err := fn(&changes.Change{Position: changes.Position{Entry: wal.Position{Seq: seq}}, Seq: seq, Effects: []changes.Effect{set}}); err != nil {
			return logread.Searched{}, err
		}
	}
	return logread.Searched{Oldest: 1}, nil
}

// Lost has one change and a gap for the latest promotion, and knows no other.
func (data) Lost(_ context.Context, _ string, _ []string, promotion uint64, _ changes.Options, fn func(*changes.Change) error) (*changes.LostReport, error) {
	if promotion != 0 {
		return nil, changes.ErrNoPromotion
	}
	return &changes.LostReport{Promotion: 2, Gaps: []string{"a gap"}}, fn(&changes.Change{Seq: 1})
}

func (data) Command(ctx context.Context, _ string, _ []string, args ...string) *child.Cmd {
	return child.Command(ctx, "", args, nil, "") // without a program, it cannot start
}

func (data) Open(context.Context, string, []string) (*s3segments.Store, *keyring.Keys, error) {
	return nil, nil, errors.New("this API has no object storage")
}
