package servercmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/describe"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
	"github.com/redoubtdb/redoubt/server/operator"
	"github.com/redoubtdb/redoubt/server/roster"
)

// listing is the result of `server ls`.
type listing struct {
	Servers   []listedServer `json:"servers"`
	Redundant bool           `json:"redundant"`
	Summary   string         `json:"summary"`
	Rollout   string         `json:"rollout,omitempty"`
	Pending   string         `json:"pending,omitempty"`
	MovesOff  bool           `json:"automatic_moves_off,omitempty"`
}

type listedServer struct {
	Name         string        `json:"name"`
	Address      string        `json:"address"`
	AZ           string        `json:"az"`
	Role         roster.Role   `json:"role"`
	Status       string        `json:"status"`
	Problem      string        `json:"problem,omitempty"`
	Version      string        `json:"version"`
	Certificates time.Time     `json:"certificates_expire,omitzero"`
	Health       wire.Severity `json:"health"`
	Load         *load         `json:"load,omitempty"` // nil without a quorum, or while its agent is down
	hasZone      bool
	conditions   []wire.Condition
}

// load is what a server's nodes take of it.
type load struct {
	Nodes      int           `json:"nodes"`
	Memory     bytesize.Size `json:"memory"`
	FreeMemory bytesize.Size `json:"free_memory"`
	Draining   bool          `json:"draining"`
}

func loadOf(all fleet.Overview, name string) *load {
	host, registered := all.Hosts[name]
	if !registered {
		return nil
	}
	l := &load{Nodes: len(all.Assigned[name]), Memory: host.Memory, FreeMemory: host.Memory, Draining: host.Draining}
	for _, a := range all.Assigned[name] {
		l.FreeMemory -= min(a.Memory, l.FreeMemory)
	}
	return l
}

func list(s roster.Survey, quorum bool) (l listing) {
	for _, m := range s.Machines {
		report, status := s.Statuses[m.ID], s.Phase(m)
		if report.Settings != nil {
			l.Pending = cmp.Or(l.Pending, report.Settings.Pending)
		}
		l.Rollout = cmp.Or(l.Rollout, report.Rollout)
		l.Servers = append(l.Servers, listedServer{
			Name: m.Name, Address: m.Address, AZ: m.AZ, Role: s.Role(m), Status: status, Problem: report.Problem, Version: report.Version, Certificates: report.Certificates,
			hasZone: m.HasZone(),
		})
	}
	if l.Rollout == "" && mixedVersions(l.Servers) {
		l.Rollout = "the clusters are upgraded once all servers run the same version"
	}
	l.MovesOff = s.MovesAreOff()
	if !quorum {
		l.Summary = "No quorum: " + operator.NoQuorumAdvice + "."
		return l
	}
	if l.Redundant, l.Summary = s.Redundancy(); s.Recovering {
		l.Summary += " The clusters are not recovered yet: run `redoubt recover --all` once all servers have joined."
	}
	return l
}

// mixedVersions ignores servers that do not answer.
func mixedVersions(servers []listedServer) bool {
	versions := map[string]bool{}
	for _, s := range servers {
		versions[s.Version] = true
	}
	delete(versions, "")
	return len(versions) > 1
}

func (l listing) print(w io.Writer) error {
	rows, problems := [][]string{{"NAME", "ADDRESS", "ROLE", "STATUS", "VERSION", "CERTIFICATES", "ZONE", "NODES", "FREE", "HEALTH"}}, ""
	var withoutZone, draining []string
	for _, s := range l.Servers {
		certificates, zone := "-", s.AZ
		if !s.hasZone {
			zone, withoutZone = "-", append(withoutZone, s.Name)
		}
		if !s.Certificates.IsZero() {
			certificates = "until " + s.Certificates.Format(time.DateOnly)
		}
		nodes, free := "-", "-"
		if s.Load != nil {
			nodes, free = strconv.Itoa(s.Load.Nodes), s.Load.FreeMemory.Human()
			if s.Load.Draining {
				draining = append(draining, s.Name)
			}
		}
		rows = append(rows, []string{s.Name, s.Address, string(s.Role), s.Status, cmp.Or(s.Version, "-"), certificates, zone, nodes, free, describe.Health(s.Health, s.conditions)})
		if s.Problem != "" {
			problems += s.Name + ": " + s.Problem + "\n"
		}
	}
	if len(withoutZone) > 0 {
		problems += "No --az was given for " + strings.Join(withoutZone, ", ") + ". Such a server counts as a zone of its own.\n"
	}
	if len(draining) > 0 {
		problems += "Draining, and getting no new nodes: " + strings.Join(draining, ", ") + ".\n"
	}
	if l.MovesOff {
		problems += "Automatic moves are off.\n"
	}
	if l.Pending != "" {
		problems += "Unfinished: " + l.Pending + ".\n"
	}
	if l.Rollout != "" {
		problems += "Rollout: " + l.Rollout + ".\n"
	}
	if err := output.Table(w, rows); err != nil {
		return err
	}
	_, err := fmt.Fprintf(w, "\n%s%s\n", problems, l.Summary)
	return err
}

func newList() *cobra.Command {
	cmd := &cobra.Command{
		Use: "ls", Aliases: []string{"list"}, Short: "List the servers", Args: usage.NoArgs,
		Long: `Lists the servers, and says whether the installation survives the loss of one. A voter is
part of etcd's quorum, a learner waits for its promotion, and a worker has no etcd
member. FREE is the memory left for new nodes. The command also works while etcd is down.`,
		Example: "  redoubt server ls\n  redoubt server ls --json | jq .redundant",
	}
	asJSON := output.AddJSONFlag(cmd)
	return onInstallation(cmd, func(ctx context.Context, in *operator.Installation, _ []string) error {
		survey, quorum := in.Survey(ctx)
		l := list(survey, quorum)
		h, fragility := in.MachinesHealth(ctx, survey, quorum)
		if l.Redundant && fragility != "" {
			l.Redundant, l.Summary = false, "Degraded: "+fragility
		}
		var all fleet.Overview
		if quorum {
			all = in.Fleet(ctx)
		}
		for i, s := range l.Servers {
			l.Servers[i].Load = loadOf(all, s.Name)
			l.Servers[i].Health, l.Servers[i].conditions = h.OfMachine(s.Name)
		}
		if *asJSON {
			return output.JSON(cmd.OutOrStdout(), l)
		}
		defer fmt.Fprint(cmd.OutOrStdout(), formerNote(in.State.Shared), addressNote(in.State))
		return l.print(cmd.OutOrStdout())
	})
}
