package revisions

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/server/founding"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/process"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/setup"
	"github.com/redoubtdb/redoubt/server/timing"
)

// Preflight tells a command whether this machine could work with a change. It changes nothing.
type Preflight struct {
	Writer
	Started    home.StartSums              // of the settings that the server runs with
	Program    string                      // the installed program
	Args       []string                    // the server's command line
	OwnEnv     []string                    // its environment, without the saved credentials
	ReadBucket func(context.Context) error // with the present settings
}

// Answer handles peer.Preflight. It checks only what the proposal concerns, so that a mistake in a file does not
// block new access keys, nor an outage of the bucket a restart.
func (pf Preflight) Answer(ctx context.Context, p peer.Proposal) (o peer.Outlook, _ error) {
	present, err := pf.Dir.Secrets()
	if err != nil {
		return o, err
	}
	next, was := present, pf.State().Shared
	if p.Next != nil {
		next = present.Adopt(*p.Next)
	}
	shared := next.Amend(was)
	sums, started := next.StartSums(shared, pf.Credentials), pf.Started
	o = peer.Outlook{Server: p.Restart || sums != started, Relay: sums.Relay != started.Relay, Nodes: sums.Nodes != started.Nodes}
	if o.Server {
		if err := pf.checkStart(ctx, next.Settings); err != nil {
			return o, err
		}
	}
	if _, shares := next.SharedKey(); founding.SameBucketAccess(was, shared) && (!shares || reflect.DeepEqual(next.AccessKey, present.AccessKey)) {
		return o, nil
	}
	limited, cancel := context.WithTimeout(ctx, 2*timing.ChangeTimeout)
	defer cancel()
	if err = pf.withBucketOf(limited, next, nil); err == nil {
		return o, nil
	}
	limited, cancel = context.WithTimeout(ctx, timing.ChangeTimeout)
	defer cancel()
	if pf.ReadBucket(limited) != nil {
		o.NoBucket, err = err.Error(), nil
	}
	return o, err
}

// checkStart asks the installed program whether it would start in this server's place, with a revision's settings.
// Only that program knows which keys its files may have.
func (pf Preflight) checkStart(ctx context.Context, settings map[string]string) error {
	if err := process.Command(ctx, pf.Program, []string{"server", "ls", "--help"}).Run(); err != nil {
		return roster.Refusef("the installed program %s cannot run a server: %v", pf.Program, err)
	}
	limited, cancel := context.WithTimeout(ctx, timing.EtcdTimeout)
	defer cancel()
	nodes, _ := fleet.Open(pf.Etcd, fleet.Options{}).Assignments(limited, pf.Self.Name) // otherwise a sample node is checked
	nodes = slices.DeleteFunc(nodes, func(a fleet.Assignment) bool { return a.Goal != fleet.Run })
	question, err := json.Marshal(setup.StartCheck{Args: pf.Args, Settings: settings, Nodes: nodes})
	if err != nil {
		return err
	}

	cmd := process.Command(ctx, pf.Program, []string{"server", setup.CheckStartCommand})
	cmd.Env, cmd.Stdin = append([]string{}, pf.OwnEnv...), bytes.NewReader(question)
	var verdict setup.StartVerdict
	out, err := cmd.Output()
	if err == nil {
		err = json.Unmarshal(out, &verdict)
	}
	if err != nil {
		return fmt.Errorf("cannot check the configuration: %w", err)
	}
	if verdict.Problem != "" {
		return roster.Refusal("it would not start again: " + verdict.Problem)
	}
	return nil
}

// TryOwnCredentials needs another process, because the SDK would find the shared key in this one's environment.
func (pf Preflight) TryOwnCredentials(ctx context.Context, _ peer.None) (peer.None, error) {
	cmd := process.Command(ctx, pf.Program, []string{"server", setup.CheckBucketCommand, "--dir", string(pf.Dir)})
	cmd.Env = append([]string{}, pf.OwnEnv...) // nil would inherit this one's
	if out, err := cmd.CombinedOutput(); err != nil {
		return peer.None{}, fmt.Errorf("%s (%w)", bytes.TrimSpace(out), err)
	}
	return peer.None{}, nil
}
