package takeover

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/region/mirror"
	"github.com/redoubtdb/redoubt/server/founding"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/timing"
)

// WatchTime is how long heartbeats must stay unchanged before a takeover. It covers an election between two of them.
const WatchTime = 3 * founding.HeartbeatEvery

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

// LivenessCheck refuses a takeover from a quorum that writes heartbeats, whatever the operator has consented to.
type LivenessCheck struct {
	first founding.Heartbeats
	since time.Time
}

// Read returns the heartbeats. Its first call begins the watch.
func (c *LivenessCheck) Read(ctx context.Context, bucket founding.Bucket) (founding.Heartbeats, error) {
	beats, err := bucket.Heartbeats(ctx)
	if err == nil && c.first == nil {
		c.first, c.since = beats, time.Now()
	}
	return beats, err
}

// Run waits only for what is left of WatchTime. The survey and own are as for rivals.
func (c *LivenessCheck) Run(ctx context.Context, bucket founding.Bucket, s roster.Survey, own int) error {
	for {
		asked := time.Now()
		beats, err := c.Read(ctx, bucket)
		if err != nil {
			return err
		}
		watched := rivals(beats, s, own)
		for n, silent := range watched {
			if !beats[n].Time.Equal(c.first[n].Time) {
				return refuseTakeover(silent)
			}
		}
		if len(watched) == 0 || asked.Sub(c.since) >= WatchTime {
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

// CheckMirrorsSilent refuses a rebuild from mirrors whose source still reports to them within WatchTime.
func CheckMirrorsSilent(ctx context.Context, bucket founding.Bucket, clusters []string) error {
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
		} else if asked.Sub(since) >= WatchTime {
			return nil
		}
		if err := backoff.Sleep(ctx, timing.Tick); err != nil {
			return err
		}
	}
}
