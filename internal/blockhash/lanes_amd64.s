// SHA-256 as in FIPS 180-4, for 16 messages at once. A register holds one word of each message.
//
//	Z0-Z7    the working variables a to h; their roles move on by one register in each round
//	Z8-Z11   temporary values
//	Z14      the order of bytes that turns big-endian words into little-endian ones
//	Z16-Z31  the latest 16 words of the message schedule

#include "textflag.h"

// The truth tables of VPTERNLOGD. Its last operand is the first argument and the result.
#define XOR $0x96
#define CHOOSE $0xca
#define MAJORITY $0xe8

// LOAD reads the next chunk of a lane.
#define LOAD(lane, w) \
	MOVQ (lane*8)(SI), AX; \
	VMOVDQU32 (AX)(DX*1), w; \
	PREFETCHT1 512(AX)(DX*1); \
	VPSHUFB Z14, w, w

// TRANSPOSE_WORDS transposes the 4 by 4 words in each quarter of four registers.
#define TRANSPOSE_WORDS(p, q, r, s) \
	VPUNPCKLDQ q, p, Z8; \
	VPUNPCKHDQ q, p, Z9; \
	VPUNPCKLDQ s, r, Z10; \
	VPUNPCKHDQ s, r, Z11; \
	VPUNPCKLQDQ Z10, Z8, p; \
	VPUNPCKHQDQ Z10, Z8, q; \
	VPUNPCKLQDQ Z11, Z9, r; \
	VPUNPCKHQDQ Z11, Z9, s

// TRANSPOSE_QUARTERS transposes the 4 by 4 quarters of four registers.
#define TRANSPOSE_QUARTERS(p, q, r, s) \
	VSHUFI32X4 $0x44, q, p, Z8; \
	VSHUFI32X4 $0xee, q, p, Z9; \
	VSHUFI32X4 $0x44, s, r, Z10; \
	VSHUFI32X4 $0xee, s, r, Z11; \
	VSHUFI32X4 $0x88, Z10, Z8, p; \
	VSHUFI32X4 $0xdd, Z10, Z8, q; \
	VSHUFI32X4 $0x88, Z11, Z9, r; \
	VSHUFI32X4 $0xdd, Z11, Z9, s

// ADD_SIGMA adds the XOR of three variants of x to sum: two rotations, and a rotation or a shift.
#define ADD_SIGMA(x, first, second, op, third, sum) \
	VPRORD $first, x, Z8; \
	VPRORD $second, x, Z9; \
	op $third, x, Z10; \
	VPTERNLOGD XOR, Z10, Z9, Z8; \
	VPADDD Z8, sum, sum

// ADD_LOGIC adds a bitwise function of x, y and z to sum.
#define ADD_LOGIC(table, x, y, z, sum) \
	VMOVDQA32 x, Z11; \
	VPTERNLOGD table, z, y, Z11; \
	VPADDD Z11, sum, sum

// ROUND is the nth of 16 rounds, whose constants begin at BX. It leaves the next round's e in d,
// and its a in h.
#define ROUND(n, w, a, b, c, d, e, f, g, h) \
	VPADDD.BCST (n*4)(BX), h, h; \
	VPADDD w, h, h; \
	ADD_LOGIC(CHOOSE, e, f, g, h); \
	ADD_SIGMA(e, 6, 11, VPRORD, 25, h); \
	VPADDD h, d, d; \
	ADD_LOGIC(MAJORITY, a, b, c, h); \
	ADD_SIGMA(a, 2, 13, VPRORD, 22, h)

// EXTEND replaces w, a word of the schedule, by the one that comes 16 words later. The other
// arguments are the words 1, 9 and 14 after w.
#define EXTEND(w, w1, w9, w14) \
	ADD_SIGMA(w1, 7, 18, VPSRLD, 3, w); \
	VPADDD w9, w, w; \
	ADD_SIGMA(w14, 17, 19, VPSRLD, 10, w)

// KEEP adds a working variable to the nth word of the state, and leaves the sum in both.
#define KEEP(n, x) \
	VPADDD (n*64)(DI), x, x; \
	VMOVDQU32 x, (n*64)(DI)

// func compress(state *[8][16]uint32, from *[16]*byte, chunks int)
TEXT ·compress(SB), NOSPLIT, $0-24
	MOVQ state+0(FP), DI
	MOVQ from+8(FP), SI
	MOVQ chunks+16(FP), CX
	XORQ DX, DX // the offset in each lane
	VBROADCASTI32X4 byteOrder<>(SB), Z14
	VMOVDQU32 (0*64)(DI), Z0
	VMOVDQU32 (1*64)(DI), Z1
	VMOVDQU32 (2*64)(DI), Z2
	VMOVDQU32 (3*64)(DI), Z3
	VMOVDQU32 (4*64)(DI), Z4
	VMOVDQU32 (5*64)(DI), Z5
	VMOVDQU32 (6*64)(DI), Z6
	VMOVDQU32 (7*64)(DI), Z7

chunk:
	LOAD(0, Z16)
	LOAD(1, Z17)
	LOAD(2, Z18)
	LOAD(3, Z19)
	LOAD(4, Z20)
	LOAD(5, Z21)
	LOAD(6, Z22)
	LOAD(7, Z23)
	LOAD(8, Z24)
	LOAD(9, Z25)
	LOAD(10, Z26)
	LOAD(11, Z27)
	LOAD(12, Z28)
	LOAD(13, Z29)
	LOAD(14, Z30)
	LOAD(15, Z31)
	TRANSPOSE_WORDS(Z16, Z17, Z18, Z19)
	TRANSPOSE_WORDS(Z20, Z21, Z22, Z23)
	TRANSPOSE_WORDS(Z24, Z25, Z26, Z27)
	TRANSPOSE_WORDS(Z28, Z29, Z30, Z31)
	TRANSPOSE_QUARTERS(Z16, Z20, Z24, Z28)
	TRANSPOSE_QUARTERS(Z17, Z21, Z25, Z29)
	TRANSPOSE_QUARTERS(Z18, Z22, Z26, Z30)
	TRANSPOSE_QUARTERS(Z19, Z23, Z27, Z31)
	LEAQ constants<>(SB), BX
	MOVQ $4, R8 // times 16 rounds

rounds:
	ROUND(0, Z16, Z0, Z1, Z2, Z3, Z4, Z5, Z6, Z7)
	ROUND(1, Z17, Z7, Z0, Z1, Z2, Z3, Z4, Z5, Z6)
	ROUND(2, Z18, Z6, Z7, Z0, Z1, Z2, Z3, Z4, Z5)
	ROUND(3, Z19, Z5, Z6, Z7, Z0, Z1, Z2, Z3, Z4)
	ROUND(4, Z20, Z4, Z5, Z6, Z7, Z0, Z1, Z2, Z3)
	ROUND(5, Z21, Z3, Z4, Z5, Z6, Z7, Z0, Z1, Z2)
	ROUND(6, Z22, Z2, Z3, Z4, Z5, Z6, Z7, Z0, Z1)
	ROUND(7, Z23, Z1, Z2, Z3, Z4, Z5, Z6, Z7, Z0)
	ROUND(8, Z24, Z0, Z1, Z2, Z3, Z4, Z5, Z6, Z7)
	ROUND(9, Z25, Z7, Z0, Z1, Z2, Z3, Z4, Z5, Z6)
	ROUND(10, Z26, Z6, Z7, Z0, Z1, Z2, Z3, Z4, Z5)
	ROUND(11, Z27, Z5, Z6, Z7, Z0, Z1, Z2, Z3, Z4)
	ROUND(12, Z28, Z4, Z5, Z6, Z7, Z0, Z1, Z2, Z3)
	ROUND(13, Z29, Z3, Z4, Z5, Z6, Z7, Z0, Z1, Z2)
	ROUND(14, Z30, Z2, Z3, Z4, Z5, Z6, Z7, Z0, Z1)
	ROUND(15, Z31, Z1, Z2, Z3, Z4, Z5, Z6, Z7, Z0)
	DECQ R8
	JZ done
	EXTEND(Z16, Z17, Z25, Z30)
	EXTEND(Z17, Z18, Z26, Z31)
	EXTEND(Z18, Z19, Z27, Z16)
	EXTEND(Z19, Z20, Z28, Z17)
	EXTEND(Z20, Z21, Z29, Z18)
	EXTEND(Z21, Z22, Z30, Z19)
	EXTEND(Z22, Z23, Z31, Z20)
	EXTEND(Z23, Z24, Z16, Z21)
	EXTEND(Z24, Z25, Z17, Z22)
	EXTEND(Z25, Z26, Z18, Z23)
	EXTEND(Z26, Z27, Z19, Z24)
	EXTEND(Z27, Z28, Z20, Z25)
	EXTEND(Z28, Z29, Z21, Z26)
	EXTEND(Z29, Z30, Z22, Z27)
	EXTEND(Z30, Z31, Z23, Z28)
	EXTEND(Z31, Z16, Z24, Z29)
	ADDQ $64, BX
	JMP rounds

done:
	KEEP(0, Z0)
	KEEP(1, Z1)
	KEEP(2, Z2)
	KEEP(3, Z3)
	KEEP(4, Z4)
	KEEP(5, Z5)
	KEEP(6, Z6)
	KEEP(7, Z7)
	ADDQ $64, DX
	DECQ CX
	JNZ chunk
	VZEROUPPER
	RET

DATA byteOrder<>+0(SB)/8, $0x0405060700010203
DATA byteOrder<>+8(SB)/8, $0x0c0d0e0f08090a0b
GLOBL byteOrder<>(SB), RODATA|NOPTR, $16

// CONSTANTS defines the constants of four rounds, from the nth on.
#define CONSTANTS(n, p, q, r, s) \
	DATA constants<>+(n*4+0)(SB)/4, $p; \
	DATA constants<>+(n*4+4)(SB)/4, $q; \
	DATA constants<>+(n*4+8)(SB)/4, $r; \
	DATA constants<>+(n*4+12)(SB)/4, $s

CONSTANTS(0, 0x428a2f98, 0x71374491, 0xb5c0fbcf, 0xe9b5dba5)
CONSTANTS(4, 0x3956c25b, 0x59f111f1, 0x923f82a4, 0xab1c5ed5)
CONSTANTS(8, 0xd807aa98, 0x12835b01, 0x243185be, 0x550c7dc3)
CONSTANTS(12, 0x72be5d74, 0x80deb1fe, 0x9bdc06a7, 0xc19bf174)
CONSTANTS(16, 0xe49b69c1, 0xefbe4786, 0x0fc19dc6, 0x240ca1cc)
CONSTANTS(20, 0x2de92c6f, 0x4a7484aa, 0x5cb0a9dc, 0x76f988da)
CONSTANTS(24, 0x983e5152, 0xa831c66d, 0xb00327c8, 0xbf597fc7)
CONSTANTS(28, 0xc6e00bf3, 0xd5a79147, 0x06ca6351, 0x14292967)
CONSTANTS(32, 0x27b70a85, 0x2e1b2138, 0x4d2c6dfc, 0x53380d13)
CONSTANTS(36, 0x650a7354, 0x766a0abb, 0x81c2c92e, 0x92722c85)
CONSTANTS(40, 0xa2bfe8a1, 0xa81a664b, 0xc24b8b70, 0xc76c51a3)
CONSTANTS(44, 0xd192e819, 0xd6990624, 0xf40e3585, 0x106aa070)
CONSTANTS(48, 0x19a4c116, 0x1e376c08, 0x2748774c, 0x34b0bcb5)
CONSTANTS(52, 0x391c0cb3, 0x4ed8aa4a, 0x5b9cca4f, 0x682e6ff3)
CONSTANTS(56, 0x748f82ee, 0x78a5636f, 0x84c87814, 0x8cc70208)
CONSTANTS(60, 0x90befffa, 0xa4506ceb, 0xbef9a3f7, 0xc67178f2)
GLOBL constants<>(SB), RODATA|NOPTR, $256
