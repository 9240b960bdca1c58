//go:build !purego

#include "go_asm.h"
#include "textflag.h"

// Both loops take 32 registers at a time, which are 24 dense bytes. They expand each group of
// four registers to a 32-bit word.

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

// Like spread, but repeats the middle byte of each group. Each half of a word then has two whole registers.
DATA halves<>+0(SB)/8, $0x0504040302010100
DATA halves<>+8(SB)/8, $0x0b0a0a0908070706
DATA halves<>+16(SB)/8, $0x0908080706050504
DATA halves<>+24(SB)/8, $0x0f0e0e0d0c0b0b0a
GLOBL halves<>(SB), RODATA|NOPTR, $32

// Moves bytes 0, 1 and 3 of each word to the start of its lane.
DATA gather<>+0(SB)/8, $0x0908070504030100
DATA gather<>+8(SB)/8, $0x808080800f0d0c0b
GLOBL gather<>(SB), RODATA|NOPTR, $16

// Moves byte 2 of each word to where gather puts byte 1.
DATA middles<>+0(SB)/8, $0x0a80800680800280
DATA middles<>+8(SB)/8, $0x80808080800e8080
GLOBL middles<>(SB), RODATA|NOPTR, $16

// Joins the first three words of both lanes.
DATA join<>+0(SB)/8, $0x0703060504020100
GLOBL join<>(SB), RODATA|NOPTR, $8

TEXT ·mergeDenseAVX2(SB), NOSPLIT, $0-16
	MOVQ d+0(FP), DI
	MOVQ other+8(FP), SI
	MOVQ $const_registers, CX
	BROADCAST(0x03f0003f, X4, Y4) // the lower register of each half
	BROADCAST(0xfc000fc0, X5, Y5) // the upper one
	VMOVDQU halves<>(SB), Y6
	VBROADCASTI128 gather<>(SB), Y7
	VBROADCASTI128 middles<>(SB), Y8
	VPMOVZXBD join<>(SB), Y9

loop:
	VMOVDQU (DI), X0
	VMOVDQU (SI), X1
	VINSERTI128 $1, 8(DI), Y0, Y0
	VINSERTI128 $1, 8(SI), Y1, Y1
	VPSHUFB Y6, Y0, Y0
	VPSHUFB Y6, Y1, Y1

	VPAND Y4, Y0, Y2
	VPAND Y4, Y1, Y3
	VPAND Y5, Y0, Y0
	VPAND Y5, Y1, Y1
	VPMAXUW Y3, Y2, Y2
	VPMAXUW Y1, Y0, Y0
	VPOR Y2, Y0, Y0

	VPSHUFB Y8, Y0, Y1
	VPSHUFB Y7, Y0, Y0
	VPOR Y1, Y0, Y0
	VPERMD Y0, Y9, Y0
	VEXTRACTI128 $1, Y0, X1
	VMOVDQU X0, (DI)
	VMOVQ X1, 16(DI)
	ADDQ $24, SI
	ADDQ $24, DI
	SUBQ $32, CX
	JNZ loop
	VZEROUPPER
	RET
