package keyspace

import (
	"encoding/binary"
	"math/rand/v2"
)

// What is known of how a key is used takes 24 bits, as in Redis, so that the least used can
// be told from the others. Config.LFU says which of two forms new ones have:
//
//	when it was used last   seconds, modulo 2^24 (194 days)
//	how often it is used    16 bits: minutes, modulo 2^16, when that was last reckoned
//	                        8 bits: the logarithm of how often, which falls with time
//
// Nothing marks the form. After a change of Config.LFU what is known of a key makes no sense
// until it is used again.

const (
	usageBits    = 24
	usageMask    = 1<<usageBits - 1
	minuteMask   = 1<<16 - 1
	freshCounter = 5 // what a new key begins with, so that it is not the first to go
	fullCounter  = 255
)

// SetTime says what time it is, in unix milliseconds: keys that are made or used from now on
// are used then.
func (ks *Keyspace) SetTime(nowMs int64) {
	ks.seconds = uint32(nowMs/1000) & usageMask
	ks.minutes = uint32(nowMs/60_000) & minuteMask
}

// fresh is the usage of a new key.
func (ks *Keyspace) fresh() uint32 {
	if ks.cfg.LFU {
		return ks.minutes<<8 | freshCounter
	}
	return ks.seconds
}

// Use notes that a key of ks is used.
func (ks *Keyspace) Use(r Ref) {
	if ks.cfg.LFU {
		r.h.setUsage(ks.minutes<<8 | ks.count(ks.Frequency(r)))
		return
	}
	if r.h.usage() != ks.seconds { // what is read often is not written each time
		r.h.setUsage(ks.seconds)
	}
}

// count is a counter after one more use: the higher it is, the less likely it grows.
func (ks *Keyspace) count(counter uint8) uint32 {
	if counter == fullCounter {
		return fullCounter
	}
	above := float64(max(int(counter)-freshCounter, 0))
	if rand.Float64() < 1/(above*float64(ks.cfg.LFULogFactor)+1) {
		counter++
	}
	return uint32(counter)
}

// Frequency tells how often a key is used, from 0 to 255, if Config.LFU is set.
func (ks *Keyspace) Frequency(r Ref) uint8 {
	usage, decay := r.h.usage(), uint32(ks.cfg.LFUDecayTime)
	counter := usage & fullCounter
	if decay == 0 {
		return uint8(counter)
	}
	passed := (ks.minutes - usage>>8) & minuteMask / decay
	return uint8(counter - min(counter, passed))
}

// IdleSeconds is how long ago a key was used, unless Config.LFU is set.
func (ks *Keyspace) IdleSeconds(r Ref) int64 { return int64((ks.seconds - r.h.usage()) & usageMask) }

// SetFrequency makes a key one that is used so often, if Config.LFU is set.
func (ks *Keyspace) SetFrequency(r Ref, counter uint8) {
	if ks.cfg.LFU {
		r.h.setUsage(ks.minutes<<8 | uint32(counter))
	}
}

// SetIdleSeconds makes a key one that was used so long ago, unless Config.LFU is set.
func (ks *Keyspace) SetIdleSeconds(r Ref, idle int64) {
	if !ks.cfg.LFU {
		r.h.setUsage((ks.seconds - uint32(min(idle, usageMask))) & usageMask)
	}
}

// Usage is what is kept of the key's use (DEBUG OBJECT).
func (r Ref) Usage() uint32 { return r.h.usage() }

// usage is what is kept of the use of a database's key.
func (h *header) usage() uint32 { return binary.LittleEndian.Uint32(h.slice(0, 4)) >> 8 }

func (h *header) setUsage(u uint32) {
	binary.LittleEndian.PutUint32(h.slice(0, 4), u<<8|uint32(h.flags))
}

// replaces gives a record the usage that follows from that of the one of the same key
// whose place it takes: how often a key is used is not forgotten when it is set.
func (ks *Keyspace) replaces(h, old *header) {
	if ks.cfg.LFU {
		h.setUsage(old.usage())
	}
}
