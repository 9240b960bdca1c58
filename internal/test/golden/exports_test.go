package golden

import (
	"go/types"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"

	"github.com/redoubtdb/redoubt/internal/test/testenv"
)

const module = "github.com/redoubtdb/redoubt"

// notComparable has, by release, the structs that had lost == in the next release already.
var notComparable = map[string][]string{
	"76ae56a": {
		"./control/api.Server", "./control/wire.CreatedToken", "./control/wire.NewToken", "./control/wire.Token", "./node.Config", "./node.Node",
		"./s3segments.Sealer", "./s3segments.SealerConfig", "./snapshot.Imported", "./snapshot.Options", "./snapshot/rdb.LoadOptions",
	},
}

// undocumented has the beginnings of changes to names that only Redoubt itself uses, and that the manual does not show.
var undocumented = []string{
	"./control/api.Data.CheckComplete: added", "./wal.(*Appender).WaitRoom: removed", "./wal.AppenderConfig.MaxQueue: removed",
	"./control/api.Access.FinalSnapshots: removed", "./control/reconcile.Shards.RecordRemoval: added", "./node/command.Summarize: removed",
	"./control/store.(*Collection[S]).DryRun: changed", "./control/store.(*Collection[S]).With: changed",
	"./control/store.Store.ACLs: changed", "./control/store.Store.Clusters: changed", "./control/store.Store.ParameterGroups: changed",
	"./control/store.Store.Snapshots: changed", "./control/store.Store.Users: changed",
	"./control/spec.TemporaryRetention: value changed from 86400000000000 to 604800000000000",
	"./etcdfence.(*Shard).Tail: changed from func(context.Context, uint64) (uint64, error) to func(context.Context, uint64) (uint64, Sealed, error)",
}

// What the Go packages of a release export is there, with types that its users' programs
// compile with.
func TestExportsStay(t *testing.T) {
	t.Parallel()
	now, inner := exports(t, testenv.Root(t))
	latestOrAll(t, func(t *testing.T, r *Release) {
		then, innerThen := exports(t, r.Source())
		moved, gone := moves(then, now)
		maps.Copy(moved, innerMoves(innerThen, inner))
		for _, c := range apidiff.ModuleChanges(then, now).Changes {
			if strings.HasPrefix(c.Message, "./snapshot.Engine: value changed") {
				continue // it grows with each level
			}
			if strings.HasPrefix(c.Message, "./snapshot/rdb.MaxVersion: value changed") && strings.HasSuffix(c.Message, " to 15") {
				continue // more files are read than were
			}
			if c.Message == `./node.RedisVersion: value changed from "7.2.0" to "7.4.0"` {
				continue // it says which commands there are
			}
			if name, lost := strings.CutSuffix(c.Message, ": old is comparable, new is not"); lost && slices.Contains(notComparable[r.Name], name) {
				continue
			}
			internal := slices.ContainsFunc(undocumented, func(change string) bool { return strings.HasPrefix(c.Message, change) })
			if !c.Compatible && !onlyMoved(c.Message, moved) && !internal {
				gone = append(gone, c.Message)
			}
		}
		for _, what := range gone {
			t.Errorf("programs written for %s may not compile any more: %s", r.Name, what)
		}
	})
}

// moves finds the types that another package declares by now, with an alias where they
// were: for programs they are the same. apidiff takes them for others and does not look
// into them, so what they have lost is found here.
func moves(then, now *apidiff.Module) (moved map[string]string, gone []string) {
	moved = map[string]string{}
	today := map[string]*types.Scope{}
	for _, p := range now.Packages {
		today[p.Path()] = p.Scope()
	}
	for _, p := range then.Packages {
		for _, name := range p.Scope().Names() {
			was, _ := p.Scope().Lookup(name).(*types.TypeName)
			if was == nil || !was.Exported() || was.IsAlias() || today[p.Path()] == nil {
				continue
			}
			is, _ := today[p.Path()].Lookup(name).(*types.TypeName)
			if is == nil || !is.IsAlias() {
				continue
			}
			named, ok := types.Unalias(is.Type()).(*types.Named)
			if !ok {
				continue
			}
			old := p.Path() + "." + name
			moved[old] = named.Obj().Pkg().Path() + "." + named.Obj().Name()
			has := members(named)
			for member := range members(was.Type()) {
				if !has[member] {
					gone = append(gone, old+" has no "+member)
				}
			}
		}
	}
	return moved, gone
}

// innerPackages are internal packages by where they were, with where they are.
var innerPackages = map[string]string{
	module + "/internal/arena":         module + "/internal/base/arena",
	module + "/internal/audit":         module + "/internal/telemetry/audit",
	module + "/internal/bytesize":      module + "/internal/base/bytesize",
	module + "/internal/changes":       module + "/internal/jobs/changes",
	module + "/internal/insight":       module + "/internal/telemetry/insight",
	module + "/internal/keyring":       module + "/internal/crypto/keyring",
	module + "/internal/keywrap":       module + "/internal/control/keywrap",
	module + "/internal/leftout":       module + "/internal/dataset/leftout",
	module + "/internal/metricsserver": module + "/internal/telemetry/metricsserver",
	module + "/internal/pki":           module + "/internal/crypto/pki",
	module + "/internal/testenv":       module + "/internal/test/testenv",
	module + "/internal/tlsfiles":      module + "/internal/crypto/tlsfiles",

	module + "/internal/app/controlstate":          module + "/internal/control/controlstate",
	module + "/internal/app/changes":               module + "/internal/jobs/changes",
	module + "/internal/app/recovery/controlstate": module + "/internal/control/controlstate",
	module + "/internal/crypto/keywrap":            module + "/internal/control/keywrap",
	module + "/internal/storage/leftout":           module + "/internal/dataset/leftout",
	module + "/internal/storage/logread":           module + "/internal/history/logread",
	module + "/internal/storage/sourceindex":       module + "/internal/dataset/sourceindex",

	module + "/node/internal/admin":   module + "/node/internal/ops/admin",
	module + "/node/internal/channel": module + "/node/internal/forward/channel",
}

// innerMoves finds the types that have moved with an internal package and still have
// all their members. Programs cannot name them and meet them only in what they call.
func innerMoves(then, now map[string]*types.Package) map[string]string {
	moved := map[string]string{}
	for from, to := range innerPackages {
		if then[from] == nil || now[to] == nil {
			continue
		}
		for _, name := range then[from].Scope().Names() {
			was, is := then[from].Scope().Lookup(name), now[to].Scope().Lookup(name)
			if _, isType := was.(*types.TypeName); isType && is != nil && hasMembersOf(is.Type(), was.Type()) {
				moved[from+"."+name] = to + "." + name
			}
		}
	}
	return moved
}

// hasMembersOf reports whether a type has every member of an earlier one. As in any exported type, new
// fields and methods are compatible, but not those of an interface: members lists that as a whole.
func hasMembersOf(is, was types.Type) bool {
	has := members(is)
	for member := range members(was) {
		if !has[member] {
			return false
		}
	}
	return true
}

// members are the exported fields and methods of a type, with their own types.
func members(t types.Type) map[string]bool {
	all := map[string]bool{}
	add := func(o types.Object) {
		if o.Exported() {
			all[o.Name()+" "+types.TypeString(o.Type(), func(*types.Package) string { return "" })] = true
		}
	}
	if s, ok := t.Underlying().(*types.Struct); ok {
		for f := range s.Fields() {
			add(f)
		}
	} else {
		all[types.TypeString(t.Underlying(), func(*types.Package) string { return "" })] = true
	}
	for m := range types.NewMethodSet(types.NewPointer(t)).Methods() {
		add(m.Obj())
	}
	return all
}

var changed = regexp.MustCompile(`^\./([\w/]+)\..*: changed from (.*) to (.*)$`)

// onlyMoved says whether a change is that of a name to the one that it is an alias of.
func onlyMoved(message string, moved map[string]string) bool {
	m := changed.FindStringSubmatch(message)
	if m == nil {
		return false
	}
	was, is := m[2], m[3]
	for old, now := range moved {
		if name, here := strings.CutPrefix(old, module+"/"+m[1]+"."); here { // apidiff has it without its package
			short := regexp.MustCompile(`(^|[^\w./])` + name + `\b`)
			was, is = short.ReplaceAllString(was, "${1}"+now), short.ReplaceAllString(is, "${1}"+now)
		}
		full := regexp.MustCompile(regexp.QuoteMeta(old) + `\b`)
		was, is = full.ReplaceAllString(was, now), full.ReplaceAllString(is, now)
	}
	return was == is
}
