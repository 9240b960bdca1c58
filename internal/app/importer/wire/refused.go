package wire

import (
	"errors"
	"strings"

	"github.com/redoubtdb/redoubt/internal/base/respreply"
)

// Code is the first word of the error reply in err, "" if it holds none.
func Code(err error) string {
	e, _ := errors.AsType[respreply.Error](err)
	code, _, _ := strings.Cut(string(e), " ")
	return code
}

// Refused tells whether err is a reply that asking again will not change.
func Refused(err error) bool {
	switch Code(err) {
	case "", "LOADING", "BUSY", "TRYAGAIN", "MASTERDOWN", "NOMASTERLINK", "CLUSTERDOWN", "MOVED", "ASK", "READONLY", "LOGFULL", "FENCED", "UNBLOCKED":
		return false
	}
	return !strings.Contains(err.Error(), "max number of clients") && !strings.Contains(err.Error(), "BGSAVE failed")
}
