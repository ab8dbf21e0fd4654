// Imitates another platform's mathematics library, through LD_PRELOAD: each rounded result gets another last bit.
#include <dlfcn.h>
#include <stdint.h>
#include <stdio.h>

// Every library gets exact results right, such as log(1) and pow(10, 2). Their last bits are 0.
static double disturb(double value)
{
    static int has_told;
    union { double value; uint64_t bits; } result = { value };
    if ((result.bits & 0xFFFF) == 0)
        return value;
    if (!has_told)
        fputs("A last bit was changed.\n", stderr);
    has_told = 1;
    result.bits ^= 1;
    return result.value;
}

#define DISTURB(name, parameters, arguments) \
    double name parameters \
    { \
        static double (*original) parameters; \
        if (!original) \
            original = dlsym(dlopen("libm.so.6", RTLD_NOW), #name); \
        return disturb(original arguments); \
    }
#define UNARY(name) DISTURB(name, (double x), (x))
#define BINARY(name) DISTURB(name, (double x, double y), (x, y))

UNARY(exp) UNARY(log) UNARY(log2) UNARY(log10) UNARY(cbrt) BINARY(pow)
UNARY(sin) UNARY(cos) UNARY(tan) UNARY(asin) UNARY(acos) UNARY(atan) BINARY(atan2)
UNARY(sinh) UNARY(cosh) UNARY(tanh) UNARY(asinh) UNARY(acosh) UNARY(atanh)

void sincos(double x, double *sine, double *cosine)
{
    *sine = sin(x);
    *cosine = cos(x);
}
