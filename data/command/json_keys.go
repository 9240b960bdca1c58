package command

import (
	"bytes"

	"github.com/redoubtdb/redoubt/data/jsonpath"
)

// readsWithFilter is for a JSON command that returns no values. It needs read access to a key whose path has a filter,
// because the reply tells whether that has matched. Each path follows its key.
func readsWithFilter(cmd *Command) {
	plain := cmd.KeySpecs[0]
	cmd.KeySpecs[0].Flags |= KeyAccess | KeyVariableFlags
	cmd.KeySpecs[0].Notes = "ACCESS if the path has a filter"
	cmd.GetKeys = func(dst []KeyPos, args [][]byte) ([]KeyPos, error) {
		keys, ok := plain.appendKeys(dst, args)
		if !ok {
			return dst, ErrInvalidKeys
		}
		for i := len(dst); i < len(keys); i++ {
			if path := keys[i].Index + 1; path < len(args) && mayHaveFilter(args[path]) {
				keys[i].Flags |= KeyAccess
			}
		}
		return keys, nil
	}
}

func mayHaveFilter(path []byte) bool {
	if bytes.IndexByte(path, '?') < 0 {
		return false
	}
	parsed, err := jsonpath.Parse(bytes.TrimPrefix(path, valkeyMark))
	return err != nil || parsed.HasFilter()
}
