package translate

import (
	"cmp"
	"io"
	"regexp"
	"strings"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/library"
	"github.com/redoubtdb/redoubt/data/rdb"
)

// WriteFile writes an RDB file with the libraries of state and the keys of walk. Errors: ErrUnsupported, ErrResharding.
func (t Target) WriteFile(w io.Writer, state *keyspace.Keyspace, walk func(func(db int, ref keyspace.Ref) error) error) (size int64, _ error) {
	if st := state.Ownership(); st != nil && len(st.Moves()) > 0 { // only then are there hidden keys
		return 0, ErrResharding
	}
	for _, code := range state.Libraries().All() {
		if err := t.checkLibrary(code); err != nil {
			return 0, err
		}
	}
	return t.format().Write(w, state.Libraries(), func(write func(int, keyspace.Ref) error) error {
		var refusal error // without the key that walk adds
		err := walk(func(db int, ref keyspace.Ref) error {
			if refusal = cmp.Or(t.checkDatabase(db), t.checkValue(db, ref)); refusal != nil {
				return refusal
			}
			return write(db, ref)
		})
		return cmp.Or(refusal, err)
	})
}

func (t Target) checkDatabase(db int) error {
	if t.Databases > 0 && db >= t.Databases {
		return t.unsupported("database %d, because its setting `databases` is %d", db, t.Databases)
	}
	return nil
}

func (t Target) checkValue(db int, ref keyspace.Ref) error {
	what := t.format().Lacks(ref)
	if ref.Type() == keyspace.TypeJSON && !t.JSON {
		what = "a JSON document"
	}
	if what != "" {
		return t.unsupported("%s, in key %.200q of database %d", what, ref.Key(), db)
	}
	return nil
}

// portableLua matches a library that does not depend on Valkey's global "server" to load.
var portableLua = regexp.MustCompile(`\bserver\s*=|\bredis\.register_function`)

func (t Target) checkLibrary(code string) error {
	if t.Valkey || !strings.Contains(code, "server.register_function") || portableLua.MatchString(code) {
		return nil
	}
	h, _ := library.Parse(code) // the shard has loaded it
	return t.unsupported("server.register_function, in function library %q", h.Name)
}

// convertDump encodes a payload of RESTORE again, because the log has it in whichever version the client sent.
func (t Target) convertDump(db int, key, dump []byte) ([]byte, error) {
	ks := keyspace.New(keyspace.Config{Databases: 1})
	defer ks.Close()
	if err := rdb.Restore(dump, ks, ks.DB(0), key, keyspace.NoExpire); err != nil {
		return nil, err
	}
	ref, _ := ks.DB(0).Lookup(key)
	if err := t.checkValue(db, ref); err != nil {
		return nil, err
	}
	return t.format().Dump(ref)
}
