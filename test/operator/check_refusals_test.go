package operator

import (
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/member"
	"github.com/redoubtdb/redoubt/snapshot/rescue"
)

// state describes objects, keys or files by their names. It leaves out what a running installation changes by itself.
type state map[string]string

var (
	// Any other object counts, including kinds that are added later.
	routineObjects  = regexp.MustCompile(`/(segments|spills|rescue|mirror|gc|_damage|checks|_control/state|_server/heartbeats)/|/(machines|mirrored|pair/report)(-\d+)?.json|/snapshots/auto`)
	mirroredObjects = regexp.MustCompile(`/(snapshots|keys)/`)
	pairLevels      = regexp.MustCompile(`/pair/levels/[^/]+/\d+$`)
	otherRegion     = strings.NewReplacer("east/", "west/", "west/", "east/")

	resourceKeys = regexp.MustCompile(`^/redoubt-control/(clusters|users|acls|parameter-groups|snapshots)/`)
	presenceKeys = regexp.MustCompile(`^/redoubt-control/(tokens|draining|imports|restores)/`)
	decisionKeys = regexp.MustCompile(`^/redoubt-(server|etcds)/|^/redoubt/[^/]+/(topology|pair|reshard)$`)
)

// checkRefusal runs a command. If that fails, the buckets, the machines' directories and etcd must be as before.
func (w *world) checkRefusal(m *machine, line string, run func() result) result {
	before, keysBefore := w.storedState(), m.region.keys()
	r := run()
	if r.code == 0 {
		return r
	}
	changed := storedDifferences(before, w.storedState())
	if keysBefore != nil {
		if keys := m.region.keys(); keys != nil {
			changed = append(changed, differences(keysBefore, keys)...)
		}
	}
	if len(changed) > 0 {
		w.violate(refusalCheck, "%s$ redoubt %s\n%s\nIt changed:\n%s", m.Name, line, r.out, strings.Join(changed, "\n"))
	}
	return r
}

// storedDifferences omits new objects that follow an earlier command in the background: a mirror's copies, and the
// format level that each region publishes some seconds after it is paired.
func storedDifferences(before, after state) []string {
	after = maps.Clone(after)
	maps.DeleteFunc(after, func(name, _ string) bool {
		copied := mirroredObjects.MatchString(name) && before[otherRegion.Replace(name)] != ""
		return before[name] == "" && (copied || pairLevels.MatchString(name))
	})
	return differences(before, after)
}

func TestRefusalCheckIgnoresOnlyBackgroundWrites(t *testing.T) {
	const level, snapshot = "west/prod/shop/pair/levels/id/15", "/prod/shop/snapshots/a/0000.rdb"
	for name, c := range map[string]struct {
		before, after state
		want          int
	}{
		"published level":   {state{}, state{level: "a"}, 0},
		"overwritten level": {state{level: "a"}, state{level: "b"}, 1},
		"deleted level":     {state{level: "a"}, state{}, 1},
		"new pair record":   {state{}, state{"west/prod/shop/pair/2.json": "a"}, 1},
		"mirrored snapshot": {state{"east" + snapshot: "a"}, state{"east" + snapshot: "a", "west" + snapshot: "b"}, 0},
		"new snapshot":      {state{}, state{"west" + snapshot: "a"}, 1},
	} {
		if got := storedDifferences(c.before, c.after); len(got) != c.want {
			t.Errorf("%s: got %q, want %d differences", name, got, c.want)
		}
	}
}

func differences(before, after state) (lines []string) {
	both := maps.Clone(before)
	maps.Copy(both, after)
	for _, name := range slices.Sorted(maps.Keys(both)) {
		if before[name] != after[name] {
			lines = append(lines, fmt.Sprintf("%s: from %q to %q", name, before[name], after[name]))
		}
	}
	return lines
}

func (w *world) storedState() state {
	s := w.east.objects()
	maps.Copy(s, w.west.objects())
	for _, m := range w.allMachines() {
		if m.leaving {
			continue
		}
		saved, err := m.Dir.Load()
		_, keyErr := os.Stat(m.Dir.Path(home.MasterKey))
		aside, _ := filepath.Glob(m.Dir.Path("*aside*"))
		s[m.Name] = fmt.Sprintf("generation %d (%v), master key %t, set aside %v", saved.View.Generation, err, keyErr == nil, aside)
	}
	return s
}

// objects describes the bucket.
func (r *region) objects() state {
	s, bucket := state{}, r.files()
	fs.WalkDir(bucket, "prod", func(key string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil || entry.IsDir(): // objects are deleted during the walk
		case strings.Contains(key, "/rescue/request-"):
			// Only the last request counts, and one without an ID withdraws the others.
			var request rescue.Request
			if data, err := fs.ReadFile(bucket, key); err == nil && json.Unmarshal(data, &request) == nil {
				s[path.Join(r.name, path.Dir(key), "request")] = request.ID
			}
		case !routineObjects.MatchString(key):
			if info, err := entry.Info(); err == nil {
				s[path.Join(r.name, key)] = fmt.Sprint(info.Size(), " bytes at ", info.ModTime().UTC().Format(time.StampMilli))
			}
		}
		return nil
	})
	return s
}

// keys reads etcd. It returns nil if there is no quorum.
func (r *region) keys() state {
	m := r.reachable()
	saved, err := m.Dir.Load()
	if err != nil {
		return nil
	}
	etcd, err := member.Dial(m.Dir, saved.Self.ClientURL())
	if err != nil {
		return nil
	}
	defer etcd.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second) // for one attempt
	defer cancel()
	all, err := etcd.Get(ctx, "/redoubt", clientv3.WithPrefix())
	if err != nil {
		return nil
	}
	s := state{}
	for _, kv := range all.Kvs {
		switch key := string(kv.Key); {
		case kv.Lease != 0, key == "/redoubt-server/health", key == "/redoubt-server/heartbeat":
		case resourceKeys.MatchString(key):
			var resource struct{ Spec, Deleting json.RawMessage }
			err := json.Unmarshal(kv.Value, &resource)
			s[key] = fmt.Sprintf("%s %s %v", resource.Spec, resource.Deleting, err)
		case presenceKeys.MatchString(key):
			s[key] = "present"
		case decisionKeys.MatchString(key):
			s[key] = string(kv.Value)
		}
	}
	return s
}
