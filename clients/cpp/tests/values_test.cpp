#include "fake_master.hpp"

namespace mesoctl::test {

static_assert(std::ranges::input_range<Scheduler> && std::ranges::input_range<EventStream> &&
              std::ranges::input_range<Stream<std::string>>);

TEST(Types, WriteOnlyTheFieldsThatAreSet) {
  const App app{.name = "web",
                .image = "nginx",
                .args = {"a", "b"},
                .limits = {{.mem = "1G"}},
                .env = {{"A", "1"}},
                .groups = std::vector<std::string>(),
                .instances = 0};
  EXPECT_EQ(app.to_json(), json(R"({'kind': 'app', 'name': 'web', 'image': 'nginx', 'args': ['a', 'b'],
      'limits': {'mem': '1G'}, 'env': {'A': '1'}, 'groups': [], 'instances': 0})"));
}

TEST(Types, TakeBracesForTheListOrMapOfAUnion) {
  EXPECT_EQ((App{.ports = {80, 443}}.to_json()["ports"]), json("[80, 443]"));
  EXPECT_EQ((App{.ports = {{"http", 80}}}.to_json()["ports"]), json("{'http': 80}"));
}

TEST(Types, KeepValuesThatDoNotFitTheirMember) {
  const auto app = json("{'kind': 'app', 'name': 'a', 'cpus': 'all', 'args': ['a', 1], 'role': null, 'image': []}");
  EXPECT_EQ(App::from_json(app).to_json(), app);
  EXPECT_FALSE(App::from_json(app).args);
  EXPECT_EQ(mesos::Labels::from_json(json("{'labels': []}")).to_json(), json("{'labels': []}"));
}

TEST(Types, SelectADocumentByItsKind) {
  const auto request = api::ApplyRequest::from_json(json("{'documents': [{'kind': 'job'}, {'kind': 'later'}]}"));
  EXPECT_TRUE(std::holds_alternative<Job>(request.documents.at(0)));
  EXPECT_EQ(std::get<Json>(request.documents.at(1)), json("{'kind': 'later'}"));
}

TEST(Types, EncodeBytesAsBase64) {
  for (const auto& [text, bytes] :
       std::map<std::string, std::string>{{"Zg==", "f"}, {"//4=", "\xff\xfe"}, {"Zm9vYmFy", "foobar"}}) {
    EXPECT_EQ(Bytes{bytes}.to_json().string(), text);
    EXPECT_EQ(Bytes::from_json(text).value, bytes);
  }
}

TEST(JsonText, ReadsTheNumbersOfMesos) {
  EXPECT_EQ(Json::parse(R"([Infinity,-Infinity,-1,"\"NaN",1798761600123456789])").dump(),
            R"(["Infinity","-Infinity",-1,"\"NaN",1798761600123456789])");
}

TEST(JsonText, RejectsInvalidText) {
  thrown_by<InvalidError>([] { Json::parse("{"); });
  thrown_by<InvalidError>([] { Json::parse(std::string(1000, '[') + std::string(1000, ']')); });
  thrown_by<InvalidError>([] { return Json("\xff").dump(); });
}

}  // namespace mesoctl::test
