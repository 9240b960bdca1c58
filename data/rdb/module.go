package rdb

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/data/keyspace"
)

// What stands before each thing that a module saves.
const (
	moduleEnd = iota
	moduleSigned
	moduleUnsigned
	moduleFloat
	moduleDouble
	moduleString
)

// modules are the names that people know, by those of the modules' types, which are all that
// files have.
var modules = map[string]string{
	"ReJSON-RL": "RedisJSON",
	"MBbloom--": "RedisBloom", "MBbloomCF": "RedisBloom", "CMSk-TYPE": "RedisBloom", "TopK-TYPE": "RedisBloom", "TDIS-TYPE": "RedisBloom",
	"TSDB-TYPE": "RedisTimeSeries",
	"ft_index0": "RediSearch", "ft_invidx": "RediSearch", "ft_tagidx": "RediSearch", "numericdx": "RediSearch",
	"scdtype00": "RediSearch", "trietype0": "RediSearch",
	"graphdata": "RedisGraph", "graphmeta": "RedisGraph",
	"bloomfltr": "valkey-bloom", "Vk-Search": "valkey-search",
}

const nameLetters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"

// packedName decodes n characters of 6 bits from the high end of bits.
func packedName(bits uint64, n int, alphabet string) string {
	name := make([]byte, n)
	for i := range name {
		name[i] = alphabet[bits>>(58-6*i)&63]
	}
	return string(name)
}

// typeName decodes the id of a module's type: nine characters and 10 bits of version.
func typeName(id uint64) string { return packedName(id, 9, nameLetters+"-_") }

// ModuleValues is Skipped.What for the values of a module's type, such as "ReJSON-RL".
func ModuleValues(name string) string { return "values of the module " + moduleName(name) }

// moduleName names a module by one of its types.
func moduleName(name string) string {
	if known, ok := modules[name]; ok {
		return fmt.Sprintf("%s (%s)", known, name)
	}
	return name
}

// module passes what a module has saved, and reports whether that was more than counts of nothing.
func (p *passer) module() (used bool) {
	for kind := p.length(); kind != moduleEnd; kind = p.length() {
		used = p.moduleItem(kind) || used
	}
	return used
}

// moduleItem passes one item, and reports whether it is other than the number 0.
func (p *passer) moduleItem(kind uint64) (used bool) {
	switch kind {
	case moduleSigned, moduleUnsigned:
		return p.length() != 0
	case moduleFloat:
		p.bytes(4)
	case moduleDouble:
		p.bytes(8)
	case moduleString:
		p.str()
	default:
		p.unknown("module data opcode", kind)
	}
	return true
}

func (d *decoder) moduleValue(typ byte) error {
	p := &passer{in: d.in}
	id := p.length()
	name := typeName(id)
	if typ == typeModule && name == keyspace.JSONTypeName {
		return d.json(p, id&^jsonTypeID)
	}
	if typ == typeModuleOld && p.err == nil {
		return fmt.Errorf("%w: a value of the module %s in the format from before Redis 4.0, "+
			"which only the module can parse; delete the key on the source server and save again", ErrUnsupported, name)
	}
	p.module()
	return d.leaveValue(p, ModuleValues(name))
}

// moduleAux reads what a module keeps beside keys. Those that come with Redis Stack and Redis 8
// write it even if they were never used, to say that they have nothing.
func (d *decoder) moduleAux() error {
	p := &passer{in: d.in}
	id := p.length()
	name := moduleName(typeName(id))
	if kind := p.length(); kind != moduleUnsigned {
		p.unknown("beginning of the data of the module "+name+":", kind)
	}
	p.length() // whether it is before the keys or behind them
	const versionBits = 1<<10 - 1
	m := &ModuleData{Type: typeName(id), Version: int(id & versionBits), p: p, maxString: d.maxString, next: p.length()}
	taken := false
	if d.module != nil {
		var err error
		if taken, err = d.module(m); err != nil && p.err == nil {
			return err
		}
	}
	if used := m.skipRest(); taken || !used || p.err != nil {
		return p.err
	}
	return d.leave(Skipped{What: "indexes or other data of the module " + name})
}

// maxKeyParts bounds what is noted of a key before its name is known. Redis has 7 classes of metadata.
const maxKeyParts = 64

// keyMetadata reads what modules have attached to the next key.
func (d *decoder) keyMetadata() error {
	p := &passer{in: d.in}
	p.times(p.length(), func() {
		var class []byte
		if class, p.err = d.in.next(4); p.err == nil {
			p.err = d.leaveOfNext("modules' metadata of the class " + packedName(uint64(binary.LittleEndian.Uint32(class))<<32, 4, nameLetters+"_-"))
		}
		p.module()
	})
	return p.err
}

// leaveOfNext notes a part that has no equivalent, of the key whose value is the next to end.
func (d *decoder) leaveOfNext(what string) error {
	if len(d.parts) == maxKeyParts {
		return fmt.Errorf("%w: more than %d kinds of metadata of one key, before offset %d", ErrCorrupt, maxKeyParts, d.in.offset())
	}
	if !slices.Contains(d.parts, what) {
		d.parts = append(d.parts, what)
	}
	return nil
}
