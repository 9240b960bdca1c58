package leftout

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/internal/resp"
)

// request is a command with its arguments.
type request = [][]byte

// maxName is more than the name of any command has bytes.
const maxName = 64

// Filter returns what to run in place of a request that the source has run in a database and
// propagated. That begins and ends in the same database, and may share memory with args.
//
// A request that Redoubt lacks and that may write ordinary keys is never left out: it is
// returned as it is, to be refused by whoever runs it.
//
// Errors: *rdb.UnsupportedError of a nil List, and those of rdb.Restore.
func (l *List) Filter(db int, args [][]byte) (run [][][]byte, err error) {
	name := strings.ToLower(string(args[0][:min(len(args[0]), maxName)]))
	lost, run, err := translate(name, db, args)
	switch {
	case err != nil:
		return nil, err
	case l == nil && len(lost) > 0:
		return nil, l.Add(lost[0])
	case l == nil:
		return run, nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.absent) > 0 && len(run) == 1 {
		run = l.follow(db, run[0])
	}
	for i, s := range lost {
		if k := l.add(s); i == 0 {
			k.requests++
		}
	}
	return run, nil
}

// translate splits a request into what has no equivalent and what has.
func translate(name string, db int, args request) (lost []rdb.Skipped, run []request, err error) {
	if prefix, _, dotted := strings.Cut(name, "."); dotted && !command.IsJSON(name) && (prefix != "keydb" || name == "keydb.cron") {
		return ofModule(prefix, name, db, args), nil, nil
	}
	if len(args) < 2 {
		return nil, []request{args}, nil
	}
	of := func(what string, kept bool) []rdb.Skipped {
		return []rdb.Skipped{{What: what, DB: db, Key: slices.Clone(args[1]), Kept: kept}}
	}
	switch name {
	case "ardel", "ardelrange", "arinsert", "armset", "arring", "arseek", "arset":
		return of(rdb.Arrays, false), nil, nil
	case "vadd", "vrem", "vsetattr":
		return of(rdb.ModuleValues("vectorset"), false), nil, nil
	case "expiremember", "expirememberat", "pexpirememberat":
		return of(rdb.MemberExpiry, true), nil, nil
	case "restore", "restore-asking":
		if len(args) >= 4 {
			return restore(db, args)
		}
	}
	return nil, []request{args}, nil
}

// moduleTypes are the types of the values that modules' commands write, by what the commands begin with.
var moduleTypes = map[string]string{
	"json": "ReJSON-RL", "ts": "TSDB-TYPE", "graph": "graphdata",
	"bf": "MBbloom--", "cf": "MBbloomCF", "cms": "CMSk-TYPE", "topk": "TopK-TYPE", "tdigest": "TDIS-TYPE",
}

// ofModule is what a module's command writes. Of a module that is not known, that is taken to be
// its first argument; follow harms no key of which this is wrong.
func ofModule(prefix, name string, db int, args request) (lost []rdb.Skipped) {
	what := fmt.Sprintf("the commands %q of a module", strings.ToUpper(prefix)+".*")
	switch typ, known := moduleTypes[prefix]; {
	case known:
		what = rdb.ModuleValues(typ)
	case name == "ft.sugadd" || name == "ft.sugdel":
		what = rdb.ModuleValues("trietype0")
	case prefix == "ft" || prefix == "_ft":
		return []rdb.Skipped{{What: "indexes of the module RediSearch or valkey-search (FT.*)"}}
	}
	if len(args) < 2 {
		return []rdb.Skipped{{What: what}}
	}
	step := len(args)
	if name == "ts.madd" {
		step = 3
	}
	for i := 1; i < len(args); i += step {
		lost = append(lost, rdb.Skipped{What: what, DB: db, Key: slices.Clone(args[i])})
	}
	return lost
}

func restore(db int, args request) (lost []rdb.Skipped, run []request, err error) {
	at, _ := resp.ParseInt(args[2])
	if at > 0 && find(args, 4, "ABSTTL") < 0 {
		at += time.Now().UnixMilli()
	}
	dump, err := rdb.Supported(args[3], db, args[1], func(s rdb.Skipped) error {
		s.ExpireAt = at
		lost = append(lost, s)
		return nil
	})
	switch {
	case err != nil:
		return nil, nil, fmt.Errorf("RESTORE of %.100q: %w", args[1], err)
	case lost == nil:
		return nil, []request{args}, nil
	case dump == nil:
		return lost, []request{words("DEL", args[1])}, nil
	}
	return lost, []request{slices.Concat(args[:3], request{dump}, args[4:])}, nil
}

func words(name string, args ...[]byte) request { return append(request{[]byte(name)}, args...) }

func digits(n int64) []byte { return strconv.AppendInt(nil, n, 10) }

// is reports whether there is an argument i, and it is one of the options.
func is(args request, i int, options ...string) bool {
	return i < len(args) && slices.ContainsFunc(options, func(o string) bool { return command.EqualFold(args[i], o) })
}

// find is the place of an option from an argument on, or -1.
func find(args request, from int, option string) int {
	for i := from; i < len(args); i++ {
		if is(args, i, option) {
			return i
		}
	}
	return -1
}

func number(args request, i int) (int, bool) {
	if i >= len(args) {
		return 0, false
	}
	n, ok := resp.ParseInt(args[i])
	return int(n), ok
}
