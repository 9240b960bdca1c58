//go:build !linux

package agent

import (
	"errors"
	"syscall"

	"github.com/redoubtdb/redoubt/internal/text/bytesize"
)

// groups do not exist here.
type groups struct{}

const groupMount, groupSelf = "", ""

func openGroups(string, string) (*groups, error) {
	return nil, errors.New("cgroups require Linux")
}

func (g *groups) place(*syscall.SysProcAttr, string, bytesize.Size) (func(), error) {
	return func() {}, nil
}

func (g *groups) remove(string) error { return nil }
