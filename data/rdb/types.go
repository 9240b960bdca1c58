package rdb

import (
	"fmt"

	"github.com/redoubtdb/redoubt/data/keyspace"
)

// Value types of the format that Redoubt reads.
const (
	typeString         = 0
	typeSet            = 2
	typeZSet           = 3
	typeHash           = 4
	typeZSet2          = 5
	typeHashZipmap     = 9
	typeSetIntset      = 11
	typeZSetZiplist    = 12
	typeHashZiplist    = 13
	typeHashListpack   = 16
	typeZSetListpack   = 17
	typeSetListpack    = 20
	typeList           = 1
	typeListZiplist    = 10
	typeListQuicklist  = 14
	typeListQuicklist2 = 18

	typeStreamListpacks  = 15
	typeStreamListpacks2 = 19
	typeStreamListpacks3 = 21
	typeStreamListpacks4 = 26
	typeStreamListpacks5 = 27

	typeModuleOld = 6
	typeModule    = 7
	typeArray     = 28

	lastValkeyType = 22
)

// valueReaders read the value of d.key and put it into d.db. Each data type has
// its reader and its writer in a file of its own.
var valueReaders = map[byte]func(d *decoder, typ byte) error{
	typeString:         (*decoder).string,
	typeSet:            (*decoder).set,
	typeSetIntset:      (*decoder).intset,
	typeSetListpack:    (*decoder).packedSet,
	typeHash:           (*decoder).hash,
	typeHashZipmap:     (*decoder).packedHash,
	typeHashZiplist:    (*decoder).packedHash,
	typeHashListpack:   (*decoder).packedHash,
	typeList:           (*decoder).list,
	typeListZiplist:    (*decoder).packedList,
	typeListQuicklist:  (*decoder).quicklist,
	typeListQuicklist2: (*decoder).quicklist,
	typeZSet:           (*decoder).zset,
	typeZSet2:          (*decoder).zset,
	typeZSetZiplist:    (*decoder).packedZSet,
	typeZSetListpack:   (*decoder).packedZSet,

	typeStreamListpacks:  (*decoder).stream,
	typeStreamListpacks2: (*decoder).stream,
	typeStreamListpacks3: (*decoder).stream,
	typeStreamListpacks4: (*decoder).stream,
	typeStreamListpacks5: (*decoder).stream,

	typeModuleOld: (*decoder).moduleValue,
	typeModule:    (*decoder).moduleValue,
	typeArray:     (*decoder).array,

	typeHashExpiring:           (*decoder).expiringHash,
	typeHashExpiringRC:         (*decoder).expiringHash,
	typeHashExpiringListpack:   (*decoder).expiringPackedHash,
	typeHashExpiringListpackRC: (*decoder).expiringPackedHash,
}

// valueWriters write key and value of a record of their type.
var valueWriters = map[keyspace.Type]func(e *encoder, key []byte, ref keyspace.Ref){
	keyspace.TypeString: (*encoder).string,
	keyspace.TypeSet:    (*encoder).set,
	keyspace.TypeHash:   (*encoder).hash,
	keyspace.TypeList:   (*encoder).listValue,
	keyspace.TypeZSet:   (*encoder).zset,
	keyspace.TypeStream: (*encoder).stream,
	keyspace.TypeJSON:   (*encoder).json,
}

func unsupportedType(typ byte) error { return fmt.Errorf("%w: unknown value type %d", ErrCorrupt, typ) }
