package server

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/internal/base/backoff"
	"github.com/redoubtdb/redoubt/internal/region/mirror"
	"github.com/redoubtdb/redoubt/internal/server/founding"
	"github.com/redoubtdb/redoubt/internal/server/roster"
	"github.com/redoubtdb/redoubt/internal/server/timing"
)

// watchTime is how long heartbeats must stay unchanged before a takeover. It covers an election between two of them.
const watchTime = 3 * founding.HeartbeatEvery

// rivals returns the generations that may have a quorum out of a survey's reach, with their silent voters. own is
// the generation that the caller is recovering into, or 0. A generation that has been replaced has no veto.
func rivals(beats founding.Heartbeats, s roster.Survey, own int) map[int][]roster.Machine {
	all := map[int][]roster.Machine{}
	for n, beat := range beats {
		voters := beat.View.With(roster.Voter)
		if silent := slices.DeleteFunc(slices.Clone(voters), s.Up); n != own && n >= beats.Established() && 2*len(silent) > len(voters) {
			all[n] = silent
		}
	}
	return all
}

// livenessCheck refuses a takeover from a quorum that writes heartbeats, whatever the operator has consented to.
type livenessCheck struct {
	first founding.Heartbeats
	since time.Time
}

// read returns the heartbeats. Its first call begins the watch.
func (c *livenessCheck) read(ctx context.Context, bucket founding.Bucket) (founding.Heartbeats, error) {
	beats, err := bucket.Heartbeats(ctx)
	if err == nil && c.first == nil {
		c.first, c.since = beats, time.Now()
	}
	return beats, err
}

// run waits only for what is left of watchTime. The survey and own are as for rivals.
func (c *livenessCheck) run(ctx context.Context, bucket founding.Bucket, s roster.Survey, own int) error {
	for {
		asked := time.Now()
		beats, err := c.read(ctx, bucket)
		if err != nil {
			return err
		}
		watched := rivals(beats, s, own)
		for n, silent := range watched {
			if !beats[n].Time.Equal(c.first[n].Time) {
				return refuseTakeover(silent)
			}
		}
		if len(watched) == 0 || asked.Sub(c.since) >= watchTime {
			return nil
		}
		if err := backoff.Sleep(ctx, timing.Tick); err != nil {
			return err
		}
	}
}

func refuseTakeover(voters []roster.Machine) error {
	var names []string
	for _, m := range voters {
		names = append(names, fmt.Sprintf("%s (%s)", m.Name, m.Address))
	}
	return roster.Refusef("the installation is running: its etcd has a quorum among %s, and is writing to the bucket. Nothing was changed.\n"+
		"Repair the network to those machines. To take over from them instead, first power them off, run `systemctl stop redoubt-server`\n"+
		"on them, or revoke their access to the bucket. If they were rebuilt to replace this machine, leave them running and stop this one", strings.Join(names, ", "))
}

// checkMirrorsSilent refuses a rebuild from mirrors whose source still reports to them within watchTime.
func checkMirrorsSilent(ctx context.Context, bucket founding.Bucket, clusters []string) error {
	first := map[string]time.Time{}
	for since := (time.Time{}); ; {
		asked := time.Now()
		for _, name := range clusters {
			switch beat, err := mirror.ReadHeartbeat(ctx, bucket.Folder(name)); {
			case err != nil:
				return err
			case beat == nil:
			case since.IsZero():
				first[name] = beat.Reported
			case !beat.Reported.Equal(first[name]):
				return roster.Refusef("the first region is running: it is still mirroring cluster %s to %s. Nothing was changed.\n"+
					"To take over from its machines, first power them off, run `systemctl stop redoubt-server` on them, or revoke their access to this bucket",
					name, bucket.URL(""))
			}
		}
		if since.IsZero() {
			since = time.Now()
		} else if asked.Sub(since) >= watchTime {
			return nil
		}
		if err := backoff.Sleep(ctx, timing.Tick); err != nil {
			return err
		}
	}
}

// CheckAbandoned returns a Refusal if servers that this machine cannot reach have a quorum. It changes nothing. The
// first call may take a quarter of a minute.
func (in *Installation) CheckAbandoned(ctx context.Context) error {
	return in.checkAbandoned(ctx, in.Survey)
}

func (in *Installation) checkAbandoned(ctx context.Context, survey func(context.Context) (roster.Survey, bool)) error {
	bucket, err := founding.Open(ctx, in.Dir.StoreConfig(in.State.Shared))
	if err != nil {
		return err
	}
	defer bucket.Close()
	if _, err := in.liveness.read(ctx, bucket); err != nil { // the watch runs while the survey waits for silent servers
		return err
	}
	s, quorum := survey(ctx)
	own := 0
	if quorum {
		own = s.Generation
	}
	return in.liveness.run(ctx, bucket, s, own)
}
