//go:build !purego

#include "textflag.h"

// COMBINE applies OP to the CX bytes at DI and SI, and stores the result at DI.
#define COMBINE(OP) \
loop: \
	VMOVDQU (DI), Y0; \
	VMOVDQU 32(DI), Y1; \
	OP (SI), Y0, Y0; \
	OP 32(SI), Y1, Y1; \
	VMOVDQU Y0, (DI); \
	VMOVDQU Y1, 32(DI); \
	ADDQ $64, DI; \
	ADDQ $64, SI; \
	SUBQ $64, CX; \
	JNZ loop; \
	VZEROUPPER

TEXT ·andAVX2(SB), NOSPLIT, $0-24
	MOVQ dst+0(FP), DI
	MOVQ src+8(FP), SI
	MOVQ n+16(FP), CX
	COMBINE(VPAND)
	RET

TEXT ·orAVX2(SB), NOSPLIT, $0-24
	MOVQ dst+0(FP), DI
	MOVQ src+8(FP), SI
	MOVQ n+16(FP), CX
	COMBINE(VPOR)
	RET

TEXT ·xorAVX2(SB), NOSPLIT, $0-24
	MOVQ dst+0(FP), DI
	MOVQ src+8(FP), SI
	MOVQ n+16(FP), CX
	COMBINE(VPXOR)
	RET

// The number of set bits in each value from 0 to 15.
DATA nibbleCounts<>+0(SB)/8, $0x0302020102010100
DATA nibbleCounts<>+8(SB)/8, $0x0403030203020201
GLOBL nibbleCounts<>(SB), RODATA|NOPTR, $16

// COUNT replaces each byte of V with the number of its set bits. Y6 holds 0x0f in each byte, Y7 the table.
#define COUNT(V) \
	VPSRLW $4, V, Y2; \
	VPAND Y6, V, V; \
	VPAND Y6, Y2, Y2; \
	VPSHUFB V, Y7, V; \
	VPSHUFB Y2, Y7, Y2; \
	VPADDB Y2, V, V

// The method is from Muła, Kurz and Lemire, "Faster Population Counts Using AVX2 Instructions".
TEXT ·countAVX2(SB), NOSPLIT, $0-24
	MOVQ s+0(FP), SI
	MOVQ n+8(FP), CX
	MOVL $0x0f, AX
	VMOVD AX, X6
	VPBROADCASTB X6, Y6
	VBROADCASTI128 nibbleCounts<>(SB), Y7
	VPXOR Y4, Y4, Y4 // four sums
	VPXOR Y5, Y5, Y5

loop:
	VMOVDQU (SI), Y0
	VMOVDQU 32(SI), Y1
	COUNT(Y0)
	COUNT(Y1)
	VPADDB Y1, Y0, Y0
	VPSADBW Y5, Y0, Y0
	VPADDQ Y0, Y4, Y4
	ADDQ $64, SI
	SUBQ $64, CX
	JNZ loop

	VEXTRACTI128 $1, Y4, X0
	VPADDQ X4, X0, X0
	VMOVQ X0, AX
	VPEXTRQ $1, X0, BX
	ADDQ BX, AX
	MOVQ AX, ret+16(FP)
	VZEROUPPER
	RET
