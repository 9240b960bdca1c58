package node

import (
	"math"

	"golang.org/x/sys/unix"

	"github.com/redoubtdb/redoubt/node/server"
	"github.com/redoubtdb/redoubt/s3segments"
)

// reservedFiles is how many open files are kept from clients: a node that has
// none left for etcd loses its lease. It includes s3segments.MinConnections.
const reservedFiles = 128 + server.ExtraFiles

// mostClients is how many clients the limit on open files leaves room for.
func mostClients() int64 {
	var l unix.Rlimit
	// Go has raised the soft limit to the hard one when the program began.
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &l); err != nil {
		return math.MaxInt32
	}
	return clientsWithin(uint64(l.Cur))
}

// clientsWithin is how many clients may be connected when so many files may be
// open.
func clientsWithin(files uint64) int64 {
	reserved := uint64(reservedFiles + s3segments.MaxConnections(files) - s3segments.MinConnections)
	return int64(max(1, min(files, math.MaxInt32)-min(files, reserved)))
}
