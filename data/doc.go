// Package data documents the folder with the values, the commands on them and their encodings. Nodes, snapshots and
// jobs all use these packages, which know no connection, etcd or bucket. README.md describes the use of memory.
//
//	command                     the command table, and the commands on data
//	acl                         users and their rules
//	keyspace                    keys and their values in memory
//	rdb, aof                    Redis's file formats
//	datatype                    values as commands and as JSON
//	leftout, sourceindex        what an import cannot take over, and the indexes of its source
//	search                      the query language, and the structures of indexes
//	lua                         the compiler and virtual machine for scripts
//	library, scriptset          stored functions and scripts
//	replyset                    stored replies of forwarded connections
//	jsondoc, jsonpath           JSON documents
//	geo, hyperloglog, bitmap    the arithmetic of those types
//	listpack, libm, shortsha    helpers of the above
package data
