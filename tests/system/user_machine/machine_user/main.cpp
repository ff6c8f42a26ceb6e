// SPDX-License-Identifier: MPL-2.0
int run_echo(int argc, char** argv);

int main(int argc, char** argv) {
    return run_echo(argc, argv);
}
