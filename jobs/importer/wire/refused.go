package wire

import (
	"github.com/redoubtdb/redoubt/internal/resp/respreply"
)

// Refused tells whether err is a reply that asking again will not change.
func Refused(err error) bool {
	switch respreply.Code(err) {
	case "", "LOADING", "BUSY", "TRYAGAIN", "MASTERDOWN", "NOMASTERLINK", "CLUSTERDOWN", "MOVED", "ASK", "READONLY", "LOGFULL", "FENCED", "UNBLOCKED":
		return respreply.Standby.In(err)
	}
	return !respreply.TooManyClients.In(err) && !respreply.SaveFailed.In(err)
}
