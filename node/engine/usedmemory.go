package engine

// UsedMemory is the number of bytes that maxmemory bounds.
func (v *View) UsedMemory() int64 { return withoutData + v.Dataset }
