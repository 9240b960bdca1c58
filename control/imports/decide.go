package imports

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/text/advice"
	"github.com/redoubtdb/redoubt/internal/text/printable"
	"github.com/redoubtdb/redoubt/jobs/importer"
)

const (
	// switchWithin is how long a switch may wait to begin. Nobody expects sources to stop taking
	// writes long after that was asked for.
	switchWithin = time.Minute
	// Bounds of what is stored of texts, which come in part from the sources.
	maxText  = 2000
	maxNotes = 100
)

// Refusal says why a request does not fit how things are now, and what to do.
type Refusal string

func (r Refusal) Error() string { return string(r) }

const errLive Refusal = "the import was switched and the cluster is live, so its data is kept; to import again, create another cluster"

func notNow(i *store.Import, reason string) error {
	return Refusal(fmt.Sprintf("%s; the import's phase is %s", reason, &i.Import))
}

func start(i *store.Import, in wire.NewImport, login store.ImportLogin, now time.Time) error {
	sources := slices.Sorted(slices.Values(in.Sources))
	switch {
	case i.Phase == wire.ImportSwitched:
		return errLive
	case i.Phase == wire.ImportSwitching || i.Phase == wire.ImportOpening || i.Phase == wire.ImportCanceling:
		return notNow(i, "wait for the previous request to finish")
	case i.Phase == "" || i.Phase.Ended() && !i.Begun:
		i.Import = wire.Import{Cluster: i.Cluster, Started: now}
	case !slices.Equal(addresses(sources), addresses(i.Sources)):
		return Refusal("the cluster has an import from " + named(i.Sources) + ": cancel it first")
	}
	i.Sources, i.SkipUnsupported, i.SkipUnsupportedIndexes, i.Login = sources, in.SkipUnsupported, in.SkipUnsupportedIndexes, login
	order(i, wire.ImportConnecting)
	return nil
}

// addresses are sources without how they are logged in to.
func addresses(sources []string) (all []string) {
	for _, url := range sources {
		s, _ := importer.ParseURL(url) // they were validated
		all = append(all, s.Address)
	}
	slices.Sort(all)
	return all
}

// order has the runner drop what it does.
func order(i *store.Import, next wire.ImportPhase) {
	i.Order++
	i.Phase, i.Problem, i.SwitchError, i.WritersStopped = next, "", "", false
}

func askSwitch(i *store.Import, writersStopped bool, now time.Time) error {
	switch {
	case i.Ready() && writersStopped:
		order(i, wire.ImportSwitching) // an importer is told this when it starts
		i.SwitchAsked, i.WritersStopped = now, true
	case i.Phase == wire.ImportCopied && !writersStopped:
		return Refusal("the sources block PSYNC, so their writes are not replicated: stop the writers, then switch with writers_stopped (--writers-stopped)")
	case i.Ready():
		i.Phase, i.SwitchAsked, i.SwitchError = wire.ImportSwitching, now, ""
	case i.Phase != wire.ImportSwitching && i.Phase != wire.ImportSwitched:
		return notNow(i, "only an import that is following its sources can be switched")
	}
	return nil
}

func force(i *store.Import) error {
	switch {
	case i.Phase == wire.ImportOpening || i.Phase == wire.ImportSwitched:
	case !i.Begun || i.Phase == wire.ImportCanceling:
		return notNow(i, "there is no copy to open")
	default:
		order(i, wire.ImportOpening)
	}
	return nil
}

func askCancel(i *store.Import) error {
	switch {
	case i.Phase == wire.ImportSwitched:
		return errLive
	case i.Phase == wire.ImportOpening:
		return notNow(i, "it is too late to cancel")
	case i.Phase != wire.ImportCanceling && i.Phase != wire.ImportCanceled:
		order(i, wire.ImportCanceling)
	}
	return nil
}

// progressed notes what the importer says. It puts a switch in doubt when that may begin now.
func progressed(i *store.Import, p importer.Progress, now time.Time) *wire.Event {
	was := i.Phase
	p.Problem = apiWording.Message(p.Cause)
	i.Begun, i.Problem = true, brief(p.Problem)
	i.Keys, i.TotalKeys, i.Skipped, i.Bytes, i.BytesPerSecond, i.LagBytes = p.Keys, p.TotalKeys, p.Skipped, p.Bytes, p.BytesPerSecond, p.LagBytes
	switch {
	case was != wire.ImportSwitching:
		if i.Phase = phaseOf(p); i.Phase.Whole() && was != i.Phase {
			return normal("ImportReady", "the cluster has the data of "+named(i.Sources)+" and can be switched")
		}
	case i.WritersStopped: // nobody is surprised by a pause, and a last pass by SCAN takes its time
		i.InDoubt = true
	case p.Phase == importer.PhaseSwitching:
	case now.Sub(i.SwitchAsked) > switchWithin:
		return notSwitched(i, fmt.Sprintf("the switch did not complete within %v (%v): try again; if a source still has writes paused, send it CLIENT UNPAUSE", switchWithin, p))
	case p.Phase == importer.PhaseFollowing:
		i.InDoubt = true
	}
	return nil
}

func phaseOf(p importer.Progress) wire.ImportPhase {
	if p.Phase == importer.PhaseChecking {
		return wire.ImportCopying
	}
	return wire.ImportPhase(p.Phase)
}

// heldUp notes why the importer does not run.
func heldUp(i *store.Import, why string, now time.Time) *wire.Event {
	switch i.Problem = brief(why); {
	case i.Phase == wire.ImportCopying || i.Phase.Whole():
		i.Phase, i.BytesPerSecond = wire.ImportConnecting, 0
	case i.Phase == wire.ImportSwitching && !i.InDoubt && now.Sub(i.SwitchAsked) > switchWithin:
		return notSwitched(i, why)
	}
	return nil
}

func notSwitched(i *store.Import, why string) *wire.Event {
	order(i, wire.ImportConnecting)
	i.SwitchError = brief(why)
	return warning("ImportSwitchFailed", "the switch was abandoned and the import continues: "+i.SwitchError)
}

func end(i *store.Import, phase wire.ImportPhase) {
	i.Phase, i.Login, i.Problem, i.SwitchError, i.BytesPerSecond = phase, store.ImportLogin{}, "", "", 0
}

func switched(i *store.Import, notes ...string) *wire.Event {
	end(i, wire.ImportSwitched)
	i.InDoubt, i.Notes = false, nil
	for _, n := range notes[:min(len(notes), maxNotes)] {
		i.Notes = append(i.Notes, brief(n))
	}
	if len(notes) > maxNotes {
		i.Notes = append(i.Notes, fmt.Sprintf("and %d more", len(notes)-maxNotes))
	}
	return normal("ImportSwitched", "the cluster accepts writes: "+i.Notes[0])
}

func completed(i *store.Import, r importer.Result) *wire.Event {
	i.Keys, i.LagBytes, i.PausedUntil = r.Keys, 0, r.PausedUntil.UTC()
	summary := fmt.Sprintf("%d keys were imported, %d were compared, and the switch took %v", r.Keys, r.Compared, r.Waited.Round(time.Millisecond))
	return switched(i, append([]string{summary}, r.Notes...)...)
}

// endedElsewhere is for a cluster that knows of no import. A doubt is left to be settled.
func endedElsewhere(i *store.Import) *wire.Event {
	if i.InDoubt {
		return nil
	}
	i.Begun = false
	return failed(i, "the import was ended directly on the cluster, which now accepts writes and no longer follows the sources")
}

// discarded is for a cancellation that has deleted the copy.
func discarded(i *store.Import) *wire.Event {
	return canceled(i, "the copied data was deleted, so the cluster is empty and accepts writes")
}

// nothingToDiscard is for a cancellation that has found no import in the cluster.
func nothingToDiscard(i *store.Import) *wire.Event {
	if i.Begun || i.Keys > 0 || i.Bytes > 0 {
		// It was ended directly, with or without its data, or by an attempt whose outcome was not stored.
		return canceled(i, "it had already ended in the cluster, which accepts writes and may have data")
	}
	return canceled(i, "nothing was imported, and the cluster's data is unchanged")
}

func canceled(i *store.Import, effect string) *wire.Event {
	end(i, wire.ImportCanceled)
	i.Begun, i.Keys, i.LagBytes = false, 0, 0
	i.Notes = []string{effect}
	return normal("ImportCanceled", "the import was canceled: "+effect)
}

func failed(i *store.Import, why string) *wire.Event {
	end(i, wire.ImportFailed)
	i.Problem = brief(why)
	return warning("ImportFailed", i.Problem)
}

func normal(reason, message string) *wire.Event {
	return &wire.Event{Type: wire.Normal, Reason: reason, Message: message}
}

func warning(reason, message string) *wire.Event {
	return &wire.Event{Type: wire.Warning, Reason: reason, Message: message}
}

func named(sources []string) string {
	if len(sources) > 1 {
		return fmt.Sprintf("%s and %d more", sources[0], len(sources)-1)
	}
	return sources[0]
}

// apiWording is the importer's advice for a caller of the API.
var apiWording = advice.Wording{
	advice.SkipUnsupported:        "skip_unsupported (--skip-unsupported)",
	advice.SkipUnsupportedIndexes: "skip_unsupported_indexes (--skip-unsupported-indexes)",
	advice.WritersStopped:         "writers_stopped (--writers-stopped)",
	advice.CAOptions:              "ca_certificate, --from-ca",
	advice.TempDir:                "the control plane's --temp-dir",
	advice.CancelImport:           "`redoubt import --cancel`",
	advice.Replace:                "a new import after `redoubt import --cancel`",
	advice.EndImport:              "`redoubt import --end` (in the API, a switch with force)",
	advice.RaiseDatabases:         "set databases in the cluster's parameter group to",

	// The runner retries by itself.
	advice.AwaitResharding: "",
	advice.RepeatImport:    "",
	advice.OpenShards:      "",

	// The password is a field of the request.
	advice.GivePassword:   "",
	advice.PasswordSyntax: "",
}

func brief(text string) string {
	if len(text) > maxText {
		text = strings.ToValidUTF8(text[:maxText], "") + "..."
	}
	return printable.Line(text)
}
