package importer

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/jobs/importer/wire"
)

// After the switch, a source must acknowledge no write, because nothing would copy it. So its last pause has no end.
// Where possible, the importer then replaces that pause with an unreachable min-replicas-to-write, so that a forgotten
// application gets an error instead of hanging. The setting comes first, so a failure at any step leaves writes stopped.

// forever is a pause that outlasts the server.
const forever = 100 * 365 * 24 * time.Hour

const (
	maxLag        = "min-replicas-max-lag"
	defaultMaxLag = "10"
)

// retired is how a source treats writes after the switch.
type retired struct {
	effect  string
	release string // the commands that undo it; "": nothing was changed
}

// retire makes a source refuse writes if it can. The cluster is open.
func (s *stopped) retire(pause time.Duration) retired {
	const refused, waiting = "are refused with NOREPLICAS", "wait without a reply"
	release := strings.Join(s.brake.release, " ")
	switch {
	case s.brake.kind == byWord:
		return retired{}
	case s.brake.kind == byReplicas:
		return retired{refused, release}
	case pause != 0:
		return retired{"are paused", release}
	case s.final.Before(7, 0): // its scripts ignore min-replicas-to-write
		return retired{waiting, release}
	}

	set, reset, err := refusingCommands(s.control)
	if err != nil {
		return retired{waiting, release}
	}
	_, err = s.control.Do(set...)
	if wire.Refused(err) {
		return retired{waiting, release}
	}
	if err == nil {
		_, err = s.control.Do(s.brake.release...)
	}
	if err != nil {
		return retired{"wait or are refused", strings.Join(reset, " ") + ", and " + release}
	}
	return retired{refused, strings.Join(reset, " ")}
}

// refusingCommands returns the command that makes Redis 7 or later refuse writes, and the one that restores its settings.
func refusingCommands(conn *wire.Conn) (set, reset []string, _ error) {
	r, err := conn.Do("CONFIG", "GET", "min-replicas-*")
	if err != nil {
		return nil, nil, err
	}
	set = []string{"CONFIG", "SET", minReplicas, tooManyReplicas}
	reset = resetCommand(r.Field(minReplicas).String())
	if r.Field(maxLag).Int() == 0 { // which disables min-replicas-to-write
		set = append(set, maxLag, defaultMaxLag)
		reset = append(reset, maxLag, "0")
	}
	return set, reset, nil
}

// resetCommand restores a value of min-replicas-to-write, unless an earlier switch has left that value.
func resetCommand(before string) []string {
	if before == tooManyReplicas {
		before = "0"
	}
	return []string{"CONFIG", "SET", minReplicas, before}
}

// retireAll retires the sources, and says how to release them. Those in the same state share a line.
func retireAll(all []*stopped, pause time.Duration) (notes []string) {
	states := make([]retired, len(all))
	var wg sync.WaitGroup
	for i, s := range all {
		wg.Go(func() { states[i] = s.retire(pause) })
	}
	wg.Wait()
	names := map[retired][]string{}
	for i, s := range all {
		names[states[i]] = append(names[states[i]], s.String())
	}
	for state, sources := range names {
		notes = append(notes, state.describe(sources))
	}
	slices.Sort(notes)
	return notes
}

func (r retired) describe(sources []string) string {
	names := strings.Join(sources, ", ")
	if r.release == "" {
		return fmt.Sprintf("The switch did not stop writes to %s, and later ones are not copied. Shut the source down.", names)
	}
	return fmt.Sprintf("Writes to %s %s. To release the source, send it %s. A restart or a failover also releases it, "+
		"so shut it down once your applications have moved.", names, r.effect, r.release)
}

// ReleaseCommand returns the command that lets a server accept writes again, if the switch of an import has made it
// refuse them. It returns nil otherwise, or if the server does not say.
func ReleaseCommand(server *wire.Conn) ([]string, error) {
	r, err := server.Do("CONFIG", "GET", minReplicas)
	if wire.Refused(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if r.Field(minReplicas).String() != tooManyReplicas {
		return nil, nil
	}
	return resetCommand(tooManyReplicas), nil
}
