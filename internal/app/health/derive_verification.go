package health

import (
	"github.com/redoubtdb/redoubt/internal/app/admin"
	"github.com/redoubtdb/redoubt/internal/app/doctor"
)

func (s subject) checkVerification(shard admin.ShardStatus) {
	s.adopt(func(r *doctor.Report) { doctor.CheckMemory(r, shard.Shard, shard.Memory, s.now()) })
}
