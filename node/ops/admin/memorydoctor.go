package admin

import (
	"fmt"
	"strings"
)

// From where on MEMORY DOCTOR finds something worth telling.
const (
	doctorLeast   = 16 << 20  // bytes: less is no problem, whatever the ratio
	doctorClients = 200 << 10 // bytes a client, on average, as in Redis
)

// diagnose is the text of MEMORY DOCTOR.
func (r *memoryReport) diagnose() string {
	var found []string
	add := func(format string, a ...any) { found = append(found, fmt.Sprintf(format, a...)) }
	most := func(n uint64, of int64) bool { return of > 0 && n > uint64(of)/10*8 }
	if r.peak > r.heap/2*3 && r.peak-r.heap > doctorLeast {
		add("Peak: the heap once held %s, now it is %s. Freed memory is returned to the operating system gradually; MEMORY PURGE does it at once.", Human(r.peak), Human(r.heap))
	}
	if most(r.rss, r.system) {
		add("Size: the process has %s of the %s that it may use. A larger machine, or a lower maxmemory, keeps it from being killed.", Human(r.rss), Human(uint64(r.system)))
	}
	if free := r.resident - r.active; free > r.heap/2 && free > doctorLeast {
		add("Free spans: %s are kept for reuse. MEMORY PURGE returns them to the operating system.", Human(free))
	}
	if gaps := r.active - r.heap; gaps > r.heap/4 && gaps > doctorLeast {
		add("Fragmentation: %s lie between objects, most likely since values of other sizes were deleted. New ones of these sizes fill them.", Human(gaps))
	}
	if per := r.clients / max(1, int64(r.conns)); per > doctorClients {
		add("Clients: they hold %s each on average. See tot-mem in CLIENT LIST; maxmemory-clients limits the total.", Human(uint64(per)))
	}
	if garbage := int64(r.heap) - r.dataset - r.overhead(); garbage > r.dataset+doctorLeast {
		add("Garbage: about %s of the heap is neither data nor client buffers. This is normal for a small dataset: the next garbage collection frees it.", Human(uint64(garbage)))
	}
	if len(found) == 0 {
		return fmt.Sprintf("Nothing found: %d keys in %s of a heap of %s.\n", r.keys, Human(uint64(r.dataset)), Human(r.heap))
	}
	return strings.Join(found, "\n") + "\n"
}
