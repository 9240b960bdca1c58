package aof

import (
	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/data/sourceindex"
)

// Server is what the files of a Source say about the server that wrote them. The zero Server is for the first file.
type Server struct {
	// Indexes are its search indexes. The caller adds them to the keyspace after the last file.
	Indexes sourceindex.Catalog

	valkey bool // according to an RDB preamble
}

func (s *Server) readModule(m *rdb.ModuleData) (bool, error) {
	return s != nil && s.Indexes.Read(m), nil
}

// translate gives a command the meaning that it had on the server.
func (s *Server) translate(args [][]byte) [][][]byte {
	if s == nil || !s.valkey {
		return [][][]byte{args}
	}
	commands := command.FromValkeyJSON(args)
	return commands
}
