//go:build !purego

#include "go_asm.h"
#include "textflag.h"

// Both loops convert between 24 dense bytes and 32 registers of one byte. In between,
// each group of four registers is a 32-bit word.

#define BROADCAST(value, X, Y) \
	MOVL $value, AX; \
	VMOVD AX, X; \
	VPBROADCASTD X, Y

// Gives each group a word. The lanes hold bytes 0 to 15 and 8 to 23, so that no load passes the end.
DATA spread<>+0(SB)/8, $0x8005040380020100
DATA spread<>+8(SB)/8, $0x800b0a0980080706
DATA spread<>+16(SB)/8, $0x8009080780060504
DATA spread<>+24(SB)/8, $0x800f0e0d800c0b0a
GLOBL spread<>(SB), RODATA|NOPTR, $32

TEXT ·addDenseAVX2(SB), NOSPLIT, $0-16
	MOVQ r+0(FP), DI
	MOVQ d+8(FP), SI
	MOVQ $const_registers, CX
	VMOVDQU spread<>(SB), Y8
	BROADCAST(const_registerMax, X4, Y4)
	VPSLLD $8, Y4, Y5
	VPSLLD $16, Y4, Y6
	VPSLLD $24, Y4, Y7

loop:
	VMOVDQU (SI), X0
	VINSERTI128 $1, 8(SI), Y0, Y0
	VPSHUFB Y8, Y0, Y0
	VPSLLD $2, Y0, Y1
	VPSLLD $4, Y0, Y2
	VPSLLD $6, Y0, Y3
	VPAND Y4, Y0, Y0
	VPAND Y5, Y1, Y1
	VPAND Y6, Y2, Y2
	VPAND Y7, Y3, Y3
	VPOR Y1, Y0, Y0
	VPOR Y3, Y2, Y2
	VPOR Y2, Y0, Y0
	VPMAXUB (DI), Y0, Y0
	VMOVDQU Y0, (DI)
	ADDQ $24, SI
	ADDQ $32, DI
	SUBQ $32, CX
	JNZ loop
	VZEROUPPER
	RET

// Moves the low three bytes of each word to the start of its lane.
DATA gather<>+0(SB)/8, $0x0908060504020100
DATA gather<>+8(SB)/8, $0x808080800e0d0c0a
GLOBL gather<>(SB), RODATA|NOPTR, $16

TEXT ·packDenseAVX2(SB), NOSPLIT, $0-16
	MOVQ d+0(FP), DI
	MOVQ r+8(FP), SI
	MOVQ $const_registers, CX
	VBROADCASTI128 gather<>(SB), Y6
	BROADCAST(0x40014001, X4, Y4) // a + b<<6 for each pair of bytes
	BROADCAST(0x10000001, X5, Y5) // a + b<<12 for each pair of those

loop:
	VMOVDQU (SI), Y0
	VPMADDUBSW Y4, Y0, Y0
	VPMADDWD Y5, Y0, Y0
	VPSHUFB Y6, Y0, Y0
	VEXTRACTI128 $1, Y0, X1
	VMOVDQU X0, (DI)
	VMOVQ X1, 12(DI)
	VPEXTRD $2, X1, 20(DI)
	ADDQ $32, SI
	ADDQ $24, DI
	SUBQ $32, CX
	JNZ loop
	VZEROUPPER
	RET
