package dev

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/internal/control/keywrap"
	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
)

// keys are those of Config.EncryptionKeys, in the forms that the parts take. Without any all is nil.
type keys struct {
	specs  []string // good in any working directory
	master *masterkey.Keys
	wrap   *keywrap.Keys
}

func openKeys(specs []string) (k keys, err error) {
	k.specs = slices.Clone(specs)
	for i, spec := range specs {
		if path, ok := strings.CutPrefix(spec, "file:"); ok && path != "" {
			if path, err = filepath.Abs(path); err != nil {
				return k, err
			}
			if strings.ContainsAny(path, `,"`) { // child processes get a list
				return k, fmt.Errorf("%s has a comma or a quote in its path: move the key", path)
			}
			k.specs[i] = "file:" + path
		}
	}
	if k.master, err = masterkey.Open(k.specs); err != nil {
		return k, err
	}
	k.wrap, err = keywrap.Open(k.specs)
	return k, err
}

// ofNewClusters is the kms_key_arn of clusters that name none.
func (k keys) ofNewClusters() string {
	if len(k.specs) == 0 {
		return ""
	}
	return strings.TrimPrefix(k.specs[0], "awskms:")
}
