// SPDX-License-Identifier: MPL-2.0
// The HTTP/1.1 session of all ports, without a socket.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/net/http_session.hpp"

namespace raftbus::net {
namespace http_test {

using namespace std::chrono_literals;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::StartsWith;

// Answers with the method, the path and the body.
class Echo final : public HttpSession {
public:
    Echo() : HttpSession([] {}, 10s) {}

    // Sends the input in pieces of that size, and returns all output.
    std::string talk(std::string_view input, std::size_t piece = SIZE_MAX) {
        std::string output;
        for (; !input.empty(); input.remove_prefix(std::min(piece, input.size()))) {
            receive(input.substr(0, piece));
            for (std::size_t before = SIZE_MAX;
                 std::exchange(before, output.size()) != output.size();)
                produce(output);
        }
        return output;
    }

private:
    void on_head(const HttpHead& head) override {
        text_ = head.method + " " + head.path() + " ";
        accept_body();
    }
    void on_body(std::string_view bytes) override { text_ += bytes; }
    void on_end() override { respond(200, "", text_); }
    void on_malformed(std::string_view reason) override { respond(400, "", std::string(reason)); }

    std::string text_;
};

TEST(HttpSession, AnswersPipelinedRequestsHoweverTheyAreSplit) {
    const std::string input =
        "POST /a HTTP/1.1\r\nContent-Length: 2\r\n\r\nxy"
        "\r\nPOST /b HTTP/1.1\r\nTransfer-Encoding: "
        "chunked\r\n\r\n1\r\nx\r\n2;n=v\r\nyz\r\n0\r\nA: b\r\n\r\n"
        "HEAD /c HTTP/1.1\r\nConnection: close\r\n\r\n";
    for (std::size_t piece = 1; piece <= input.size(); ++piece) {
        Echo session;
        ASSERT_EQ(session.talk(input, piece),
                  "HTTP/1.1 200 OK\r\nContent-Length: 10\r\n\r\nPOST /a xy"
                  "HTTP/1.1 200 OK\r\nContent-Length: 11\r\n\r\nPOST /b xyz"
                  "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 8\r\n\r\n")
            << piece;
        ASSERT_TRUE(session.ended());
    }
}

TEST(HttpSession, AcceptsLinesThatEndInLineFeeds) {
    EXPECT_THAT(Echo().talk("GET /metrics HTTP/1.0\nHost: a\n\n"), EndsWith("GET /metrics "));
}

TEST(HttpSession, ConfirmsThatItKeepsAConnectionOfHttp10) {
    Echo session;
    EXPECT_THAT(session.talk("GET / HTTP/1.0\r\nConnection: keep-alive\r\n\r\n"),
                HasSubstr("\r\nConnection: keep-alive\r\n"));
    EXPECT_FALSE(session.ended());
}

TEST(HttpSession, TellsAWaitingClientToSendItsBody) {
    EXPECT_EQ(Echo().talk("POST / HTTP/1.1\r\nExpect: 100-Continue\r\nContent-Length: 1\r\n\r\n"),
              "HTTP/1.1 100 Continue\r\n\r\n");
}

TEST(HttpSession, RefusesMalformedRequestsWithoutWaitingForMore) {
    const std::string chunked = "POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n";
    const std::string endless(HttpParser::kHeadBytesMax + 1, '1');
    for (const std::string& input : std::vector<std::string>{
             "*1\r\n", "\x16\x03\x01", "PING\r\n", "GET /" + endless,
             "GET / HTTP/1.1\r\nno colon\r\n\r\n", chunked + "Content-Length: 1\r\n\r\n",
             "POST / HTTP/1.1\r\nTransfer-Encoding: gzip\r\n\r\nGET / HTTP/1.1\r\n\r\n",
             "POST / HTTP/1.1\r\nTransfer-Encoding: chunked, gzip\r\n\r\n", chunked + "\r\nxyz\r\n",
             chunked + "\r\n" + endless}) {
        Echo session;
        EXPECT_THAT(session.talk(input), StartsWith("HTTP/1.1 400 Bad Request"))
            << input.substr(0, 80);
        EXPECT_TRUE(session.ended());
    }
}

TEST(HttpSession, EndsAStalledRequestButNotAnIdleConnection) {
    Echo session;
    Moment now;
    const auto wait = [&](int seconds) {
        for (int i = 0; i < seconds; ++i) session.drop_stalled(now += 1s);
    };
    EXPECT_THAT(session.talk("GET / HTTP/1.1\r\n\r\n"), HasSubstr("200 OK"));
    wait(60);
    session.talk("GET / HT");
    wait(10);
    EXPECT_FALSE(session.ended());
    wait(1);
    EXPECT_TRUE(session.ended());
}

std::string path_of(const char* target) {
    return HttpHead{.target = target}.path();
}

TEST(HttpPath, EquivalentSpellingsGiveOnePath) {
    for (const char* target :
         {"/metrics", "//metrics", "/./metrics", "/a/../metrics", "/../metrics", "/metrics?a=/b",
          "/%6detrics", "http://host:1/metrics", "http://host//metrics"})
        EXPECT_EQ(path_of(target), "/metrics") << target;
    for (const char* target : {"/", "//", "", "/..", "http://host"})
        EXPECT_EQ(path_of(target), "/") << target;
}

TEST(HttpPath, OtherPathsStayDifferent) {
    for (const char* target : {"/metrics/", "/api/keys", "/%zz", "/a%", "/a%4"})
        EXPECT_EQ(path_of(target), target);
}

}  // namespace http_test
}  // namespace raftbus::net
