package api

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/internal/text/printable"
)

// keyCheckTimeout leaves most of requestTimeout for the change itself.
const keyCheckTimeout = 5 * time.Second

// MachineResult is the outcome of a preflight on one machine.
type MachineResult struct {
	Machine string
	fleet.PreflightResult
	Err error // why it has not run there
}

// checkMasterKey tries a cluster's new key on every running machine, and names the others in a warning. The reconciler
// repeats the check before each restart.
func (a *API) checkMasterKey(r *request, was, c *spec.Cluster) error {
	before := a.access.DefaultKMSKeyARN
	if was != nil {
		before = was.KMSKeyARN
	}
	if a.preflight == nil || c.KMSKeyARN == before || spec.CheckKMSKey(c.KMSKeyARN) != nil { // the store reports a malformed key
		return nil
	}
	check := fleet.Preflight{Cluster: c.Name, Keys: []string{c.EncryptionKey()}, NewKey: true, Timeout: keyCheckTimeout}
	if was != nil { // restarted nodes also need the key that the data is under now
		stored, err := a.store.Clusters.Get(r.Context(), was.Name)
		if err != nil {
			return err
		}
		check.Keys = append(check.Keys, masterKeys(stored)...)
		if shards := reportedStatus(stored).Shards; len(shards) > 0 {
			check.Shards = []int{shards[0].Number()}
		}
	}
	results, err := a.preflight(r.Context(), check)
	if err != nil {
		return err
	}
	refusal, warning := decideKey(results)
	if refusal != "" {
		return spec.Problems{{Path: "kms_key_arn", Message: refusal}}
	}
	if warning != "" {
		r.warn(warning)
	}
	return nil
}

// decideKey refuses a key that fails on a machine, or that differs between machines. A missing answer refuses nothing.
func decideKey(results []MachineResult) (refusal, warning string) {
	failed, untried, ids := machinesBy{}, machinesBy{}, machinesBy{}
	for _, r := range results {
		switch {
		case r.Err != nil:
			untried.add(r.Err.Error(), r.Machine)
		case r.KeyError != "":
			failed.add(r.KeyError, r.Machine)
		case r.KeyID == "":
			untried.add(r.Outage, r.Machine)
		default:
			ids.add(r.KeyID, r.Machine)
		}
	}
	switch {
	case len(failed) > 0:
		return fmt.Sprintf("nothing was changed, because the key check failed %v", failed), ""
	case len(ids) > 1:
		return fmt.Sprintf("nothing was changed, because the file has different keys %v: copy one file to every machine", ids), ""
	case len(untried) > 0:
		return "", fmt.Sprintf("the new key was not tried %v: nodes can start there only with that key", untried)
	}
	return "", ""
}

// machinesBy groups machines by what they have reported.
type machinesBy map[string][]string

func (m machinesBy) add(report, machine string) { m[report] = append(m[report], machine) }

func (m machinesBy) String() string {
	var parts []string
	for _, report := range slices.Sorted(maps.Keys(m)) {
		parts = append(parts, fmt.Sprintf("on %s (%s)", strings.Join(m[report], ", "), report))
	}
	return printable.Line(strings.Join(parts, " and "))
}
